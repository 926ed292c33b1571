/** One address for gateways that have two versions, or are down. A real proxy is needed, because `page.route` turns the cache off. */

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { connect } from "node:net";
import { pipeline } from "node:stream";
import { listen } from "./programs.ts";

export type Version = "old" | "new";

export interface Balancer {
  readonly address: string;
  /** The version of the gateway that gets a request for a page or a file. */
  choose: (path: string) => Version | "down";
  close(): void;
}

/** Both versions are the one real gateway, each with its own names for the files. */
export async function startBalancer(gateway: string): Promise<Balancer> {
  const server = createServer();
  const balancer: Balancer = {
    address: await listen(server),
    choose: () => "old",
    close: () => server.close().closeAllConnections(),
  };

  async function forward({ url = "", headers }: IncomingMessage, response: ServerResponse) {
    const version = url.startsWith("/v1/") ? "new" : balancer.choose(url);
    if (version === "down") return response.writeHead(502).end();

    const { authorization } = headers;
    const answer = await fetch(gateway + url.replace(`.${version}.`, "."), {
      headers: authorization ? { authorization } : {},
    });
    for (const name of ["content-type", "cache-control", "content-security-policy"]) {
      response.setHeader(name, answer.headers.get(name) ?? "");
    }
    const body = (await answer.text()).replace(/(-[\w-]{8})\.(js|css)\b/g, `$1.${version}.$2`);
    return response.writeHead(answer.status).end(body);
  }

  server.on("request", (request, response) => forward(request, response).catch(() => response.destroy()));
  server.on("upgrade", ({ url, headers }, socket) => {
    const upstream = connect(Number(new URL(gateway).port), "127.0.0.1");
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    upstream.write(`GET ${url} HTTP/1.1\r\n${lines.join("")}\r\n`);
    pipeline(socket, upstream, socket, () => {});
  });
  return balancer;
}
