/** Where a gateway serves the pictures that the world file names. */

export function pictureAddress(file: string): string {
  return `pictures/${encodeURIComponent(file)}`;
}
