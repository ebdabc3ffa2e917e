import type { Json } from '@lockstep/client/client';

/** Any cluster that implements Vault's HTTP API. */
export interface BenchmarkTarget {
  readonly name: string;
  /** Base URL of each node, including the scheme. */
  readonly addresses: readonly string[];
  /** PEM CA certificate, or undefined to use the default trust store. */
  readonly ca: string | undefined;
  readonly token: string;
}

export interface VaultRequest {
  readonly method: 'GET' | 'LIST' | 'POST' | 'PATCH' | 'DELETE';
  /** API path without the `/v1/` prefix. */
  readonly path: string;
  readonly data?: { readonly [field: string]: Json };
  /** Client token, or an empty string for a login. */
  readonly token: string;
  /** Whether to send `Connection: close`, so that the client's next request needs a new connection. HTTP only. */
  readonly closesConnection?: boolean;
  /** Further headers. HTTP only. */
  readonly headers?: { readonly [name: string]: string };
}
