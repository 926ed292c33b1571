/** What players do with their own accounts: log in at an OpenID Connect provider, remove logins, sign out everywhere, export, and delete. */

import type { GatewayPool } from "./gateway-pool.ts";
import { ApiError, type Gateways, HttpClient, playerPath, type Renewed } from "./http-client.ts";
import type {
  Identity,
  LoginList,
  LoginOptions,
  LoginStart,
  Moderated,
  PlayerExport,
  ProblemDetails,
  Registered,
} from "./messages.ts";

/** What becomes of an identity that has no player yet: a new player called `name`, or the player whose token is `link`. */
export type FirstLogin =
  /** With a `walletRegion`, the name gets a tag, as in `Anna.4821`, which puts the wallet into that region. */
  | { readonly name: string; readonly walletRegion?: string | undefined }
  /** A token that expires needs the recovery code too. */
  | { readonly link: string; readonly recoveryCode?: string | undefined };

/** A login that has begun. Send the player to `url`, and keep all of this, as JSON if need be, until the player returns. */
export interface PendingLogin extends LoginStart {
  readonly provider: string;
  readonly redirectUri: string;
}

/** A deletion that the player has asked for. */
export interface Deletion {
  /** Whether it waits, so that support can still cancel it. The player is refused meanwhile. */
  readonly scheduled: boolean;
  /** When the waiting ends. It is unknown if the first answer was lost. */
  readonly dueMs?: number | undefined;
}

/** The members of a request to `POST /v1/logins` that concern a first login. */
export function firstLoginKeys(first: FirstLogin | undefined): object | undefined {
  return first && "link" in first
    ? { link: first.link, recovery_code: first.recoveryCode }
    : { name: first?.name, wallet_region: first?.walletRegion };
}

/** What players do with their own accounts. `game.accounts` is one that follows the game's gateway. */
export class Accounts {
  readonly #http: HttpClient;

  constructor(gateways: Gateways | GatewayPool, fetcher?: typeof fetch, renewed?: Renewed) {
    this.#http = new HttpClient(gateways, fetcher, renewed);
  }

  /** How players can enter. A gateway of an earlier release takes any name, and has no providers. */
  async loginOptions(): Promise<LoginOptions> {
    try {
      return await this.#http.send("/v1/logins");
    } catch (error) {
      if (!(error instanceof ApiError && error.kind === "no-such-path")) throw error;
      return { outcome: "ok", registration_open: true, providers: [], deletion_wait_s: 0 };
    }
  }

  /** Begins a login by the authorization code flow. The provider must have `redirectUri` on its list. */
  async startLogin(provider: string, redirectUri: string): Promise<PendingLogin> {
    const body = { provider, redirect_uri: redirectUri };
    return { ...(await this.#http.send<LoginStart>("/v1/logins/start", { post: true, body })), provider, redirectUri };
  }

  /**
   * Continues a login with the address at which the player has returned. Throws `bad-login` if the provider has refused, or if the address
   * answers another login: a stranger's link must not log the player in as the stranger.
   */
  resumeLogin({ provider, redirectUri, state, nonce, verifier }: PendingLogin, returnedTo: string | URL): Login {
    const query = new URL(returnedTo, redirectUri).searchParams;
    const code = query.get("code");
    if (query.get("state") !== state) throw badLogin("the address does not answer this login");
    if (!code) throw badLogin(`${provider} has refused the login: ${query.get("error") ?? "no code"}`);
    return new Login(this.#http, { provider, nonce }, { code, verifier, redirect_uri: redirectUri });
  }

  /** A login with an ID token that the program has got from the provider by itself. */
  loginWith(provider: string, idToken: string): Login {
    return new Login(this.#http, { provider }, { id_token: idToken });
  }

  /**
   * Revokes all of the player's tokens and the recovery code, and returns new ones. Open connections end, the caller's too. Draw `key` at
   * random, and keep it until there is an answer: only a repeat with the same token and key gets the credentials of a lost answer. A token
   * that expires needs the `recoveryCode`.
   */
  signOutEverywhere(name: string, token: string, key: string, recoveryCode?: string): Promise<Registered> {
    const body = { recovery_code: recoveryCode };
    return this.#http.send(`${playerPath(name)}/sign-out`, { post: true, token, key, body });
  }

  /** The player's logins, the oldest first. */
  async identities(name: string, token: string): Promise<Identity[]> {
    return (await this.#http.send<LoginList>(`${playerPath(name)}/logins`, { token })).identities;
  }

  /**
   * Like `signOutEverywhere`, and removes a `login`: an `id` from `identities`, or the name of a provider. Without one, it
   * removes all.
   */
  unlink(name: string, token: string, key: string, login?: string, recoveryCode?: string): Promise<Registered> {
    const body = { login, recovery_code: recoveryCode };
    return this.#http.send(`${playerPath(name)}/unlink`, { post: true, token, key, body });
  }

  /** Everything that the world holds about the player, except what `missing` lists. */
  export(name: string, token: string): Promise<PlayerExport> {
    return this.#http.send(`${playerPath(name)}/export`, { token });
  }

  /** Deletes the player's account, at once or after the world's waiting period. A token that expires needs the `recoveryCode`. */
  async requestDeletion(name: string, token: string, recoveryCode?: string): Promise<Deletion> {
    const call = { post: true, token, body: { recovery_code: recoveryCode } };
    try {
      const { outcome, player } = await this.#http.send<Moderated>(`${playerPath(name)}/delete`, call);
      return outcome === "scheduled"
        ? { scheduled: true, dueMs: player.deletion_due_ms ?? undefined }
        : { scheduled: false };
    } catch (error) {
      // The first attempt has voided the token of its own retry.
      if (error instanceof ApiError && error.kind === "deletion-scheduled") return { scheduled: true };
      if (error instanceof ApiError && error.problem.reason === "deleted") return { scheduled: false };
      throw error;
    }
  }

  /** Like `requestDeletion`, without its result. */
  async delete(name: string, token: string, recoveryCode?: string): Promise<void> {
    await this.requestDeletion(name, token, recoveryCode);
  }
}

/** A player's proof of an identity at a provider. `Accounts` makes it. */
export class Login {
  readonly #http: HttpClient;
  readonly #common: object;
  #proof: object;

  constructor(http: HttpClient, common: object, proof: object) {
    this.#http = http;
    this.#common = common;
    this.#proof = proof;
  }

  /**
   * Gets the token of the identity's player. If there is none yet and no `first`, it rejects with `not-linked`. After that, and after a
   * refusal such as `name_taken`, call it again.
   */
  async finish(first?: FirstLogin): Promise<Registered> {
    // A code works only once, and a rejected name would use it up without an ID token in return.
    if (first && "name" in first && "code" in this.#proof) {
      try {
        return await this.finish();
      } catch (error) {
        if (!(error instanceof ApiError && error.kind === "not-linked")) throw error;
      }
    }
    return this.#http.retry(async () => {
      const body = { ...this.#common, ...this.#proof, ...firstLoginKeys(first) };
      try {
        return await this.#http.once<Registered>("/v1/logins", { post: true, body });
      } catch (error) {
        const problem: Partial<ProblemDetails> & { id_token?: string } = error instanceof ApiError ? error.problem : {};
        if (problem.id_token) this.#proof = { id_token: problem.id_token };
        // Programs log errors, and the ID token is a credential.
        delete problem.id_token;
        throw error;
      }
    });
  }
}

function badLogin(detail: string): ApiError {
  return new ApiError({ type: "urn:icefarm:problem:bad-login", title: "This login is not valid", status: 401, detail });
}
