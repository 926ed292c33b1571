/** Single sockets: their address, their end, and the greeting of one that is to replace another. */

import { type Bytes, decodeMessage, encodeMessage } from "./codec.ts";
import type { Hello, Welcome } from "./messages.ts";

/** A gateway that has not welcomed the client by then is given up, in milliseconds. */
export const OPEN_WITHIN_MS = 5_000;

/** The part of a `WebSocket` that the connection uses: the browser's, or that of the package `ws`. Tests bring their own. */
export interface Socket {
  binaryType: string;
  onopen: ((event: never) => void) | null;
  onmessage: ((event: never) => void) | null;
  onclose: ((event: never) => void) | null;
  onerror: ((event: never) => void) | null;
  send(bytes: Bytes): void;
  close(code?: number): void;
}

export function socketUrl(gateway: string, area: string | undefined): string {
  return `${gateway.replace(/^http/, "ws").replace(/\/$/, "")}/v1/ws${area ? `?area=${area}` : ""}`;
}

/** Closes a socket, and hears no more of it. */
export function discard(socket: Socket): void {
  socket.onopen = null;
  socket.onmessage = null;
  socket.onclose = null;
  socket.close();
}

/**
 * Says hello, and hands the socket over to `welcomed`. Any other outcome discards it, and calls `failed`. Returns a function that
 * cancels the greeting.
 */
export function greet(
  socket: Socket,
  hello: () => Hello,
  welcomed: (welcome: Welcome) => void,
  failed: () => void,
): () => void {
  const cancel = () => {
    clearTimeout(timer);
    discard(socket);
  };
  const fail = () => {
    cancel();
    failed();
  };
  const timer = setTimeout(fail, OPEN_WITHIN_MS);

  socket.binaryType = "arraybuffer";
  socket.onerror = () => {};
  socket.onclose = fail;
  socket.onopen = () => socket.send(encodeMessage({ type: "hello", ...hello() }));
  socket.onmessage = ({ data }: { readonly data: ArrayBuffer }) => {
    clearTimeout(timer);
    const welcome = welcomeIn(data);
    if (welcome) welcomed(welcome);
    else fail();
  };
  return cancel;
}

function welcomeIn(data: ArrayBuffer): Welcome | undefined {
  try {
    const incoming = decodeMessage(data);
    return "control" in incoming && incoming.control.type === "welcome" ? incoming.control : undefined;
  } catch {
    return undefined;
  }
}
