/** A real OpenID Connect provider on the loopback interface. Its login page takes any user name. */

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import Provider from "oidc-provider";

export const CLIENT_ID = "farm";
export const CLIENT_SECRET = "only-for-tests";

/** The provider's own pages load fonts from the internet. */
const LOGIN_PAGE = `<!doctype html><title>Acme</title>
<form><label>User <input name="user"></label><button>Continue</button><button name="deny" value="yes">Deny</button></form>`;

/** A provider that is running. */
export interface RunningProvider {
  readonly issuer: string;
  stop(): void;
}

/** Starts a provider that sends players back to the pages of these gateways. */
export async function startProvider(gateways: readonly string[]): Promise<RunningProvider> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2_048 });
  const provider = new Provider(issuer, {
    clients: [{ client_id: CLIENT_ID, client_secret: CLIENT_SECRET, redirect_uris: gateways.map((at) => `${at}/`) }],
    jwks: { keys: [privateKey.export({ format: "jwk" })] },
    cookies: { keys: [CLIENT_SECRET] },
    features: { devInteractions: { enabled: false } },
    pkce: { required: () => true },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    findAccount: (_, accountId) => ({ accountId, claims: () => ({ sub: accountId }) }),
  });
  const protocol = provider.callback();
  server.on("request", (request, response) => {
    if (request.url?.startsWith("/interaction/")) void interact(provider, request, response);
    else if (request.url === "/favicon.ico") response.writeHead(404).end();
    else void protocol(request, response);
  });
  return { issuer, stop: () => server.close().closeAllConnections() };
}

async function interact(provider: Provider, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const query = new URL(request.url ?? "", provider.issuer).searchParams;
  const accountId = query.get("user");
  if (query.has("deny")) await provider.interactionFinished(request, response, { error: "access_denied" });
  else if (accountId) {
    const grant = new provider.Grant({ accountId, clientId: CLIENT_ID });
    grant.addOIDCScope("openid");
    await provider.interactionFinished(request, response, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    });
  } else response.writeHead(200, { "content-type": "text/html" }).end(LOGIN_PAGE);
}
