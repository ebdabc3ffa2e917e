import { createSecureContext, type SecureContextOptions } from 'node:tls';
import { HttpConnection } from '@lockstep/test/support/targets/http-connection';
import type { VaultRequest } from '@lockstep/test/support/targets/target';
import { formatHttpRequest } from '../vault/sender.ts';
import type { MeasuredServer, SetUp } from './measured-server.ts';
import type { Operation, OperationClient } from './operation.ts';

export interface OperationRequest extends Omit<VaultRequest, 'token'> {
  /** Defaults to the measured token. */
  readonly token?: string | undefined;
  /** A body that is not JSON. `headers` must give its type and length. */
  readonly bytes?: Uint8Array;
}

export interface HttpExchange {
  /** Returns the requests of the `n`th operation. */
  readonly request: (n: number) => OperationRequest | readonly OperationRequest[];
  /** The status of the last response, or text that its body must contain with status 200. */
  readonly expect: number | string;
  /** Whether a new connection offers the previous TLS session. */
  readonly resumes?: boolean;
}

export interface HttpRow<T> extends Omit<Operation, 'open'>, Omit<HttpExchange, 'request'> {
  readonly setUp?: SetUp<T>;
  readonly request: (n: number, prepared: T) => OperationRequest | readonly OperationRequest[];
  readonly getClientCertificate?: (prepared: T) => SecureContextOptions;
}

/** Longer than the generation of an RSA key takes on a busy machine. */
const responseTimeoutMs = 120_000;
const quotedBodyLengthMax = 300;

/** Defines an operation that consists of the same HTTP requests on both servers. */
export function defineHttp<T = void>(row: HttpRow<T>): Operation {
  const open = async (server: MeasuredServer, total: number): Promise<OperationClient> => {
    // A row without a set-up does not use its result.
    const prepared = (row.setUp && (await server.provide(row.setUp, total))) as T;
    const tls = { ca: server.ca, ...row.getClientCertificate?.(prepared) };
    const target = { address: server.process.address, token: server.token, tls };
    return openHttpOperation(target, { ...row, request: (n) => row.request(n, prepared) });
  };
  return { ...row, open };
}

/** Returns a client with one connection, which it opens again when a response has closed it. */
export function openHttpOperation(
  { address, token, tls }: { readonly address: string; readonly token: string; readonly tls: SecureContextOptions },
  { request, expect, resumes }: HttpExchange,
): OperationClient {
  const context = createSecureContext(tls);
  const resumption = resumes === true ? {} : undefined;
  let connection: HttpConnection | undefined;
  const send = async (one: OperationRequest, expected: number | string | undefined): Promise<void> => {
    if (connection?.isOpen !== true)
      connection = await HttpConnection.open(address, context, responseTimeoutMs, resumption);
    const text = formatHttpRequest(address, { ...one, token: one.token ?? token });
    const response = await connection?.send(one.bytes ? Buffer.concat([Buffer.from(text), one.bytes]) : text);
    if (response === undefined) throw new Error(`${one.path}: no response`);
    const { status, body } = response;
    const isExpected =
      typeof expected === 'number' ? status === expected : status === 200 && body.includes(expected ?? '');
    if (!isExpected) throw new Error(`${one.path}: ${status} ${body.trim().slice(0, quotedBodyLengthMax)}`);
  };
  return {
    run: async (n) => {
      const requests = [request(n)].flat();
      for (const one of requests) await send(one, one === requests.at(-1) ? expect : undefined);
    },
    [Symbol.dispose]: () => connection?.close(),
  };
}

export const get = (path: string, token?: string): OperationRequest => ({ method: 'GET', path, token });

/** Lists a path as Vault's Go client does. */
export const list = (path: string): OperationRequest => get(`${path}?list=true`);

export const post = (path: string, data: NonNullable<VaultRequest['data']> = {}, token?: string): OperationRequest => ({
  method: 'POST',
  path,
  data,
  token,
});
