import type { Json } from '@lockstep/client/client';

/** A cluster that speaks Vault's HTTP API, whoever wrote it. */
export interface Target {
  readonly name: string;
  /** One for each node, with `https://` or `http://`. */
  readonly addresses: readonly string[];
  /** Who signed their certificates, in PEM; undefined for authorities that the system knows. */
  readonly ca: string | undefined;
  readonly token: string;
}

export interface VaultRequest {
  readonly method: 'GET' | 'POST' | 'DELETE';
  /** Without `/v1/`. */
  readonly path: string;
  readonly data?: { readonly [field: string]: Json };
  /** Empty for a login. */
  readonly token: string;
}
