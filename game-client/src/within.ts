/** The result of `work`, or `undefined` if it takes longer than `ms`. The work itself goes on. */
export function within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((settle, fail) => {
    const timer = setTimeout(() => settle(undefined), ms);
    void work.then(settle, fail).finally(() => clearTimeout(timer));
  });
}
