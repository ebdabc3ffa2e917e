// The extra headers with which requests pass a gateway, such as an identity-aware proxy.
// Their values are secrets, so no error repeats them.
import type { HttpHeaders } from '@lockstep/client/http-exchange';
import { tryParseJsonObject } from '@lockstep/contract/json';
import { createLocalError } from '../program/failure.ts';
import { readTextFile } from '../program/text-input.ts';
import { includesAddresses } from './token-source.ts';

export interface Gateway {
  /** The only addresses that receive the headers, separated by commas. */
  readonly address: string;
  /** The names are in lower case. */
  readonly headers: HttpHeaders;
}

/** The headers that the client sets itself. */
const reservedNames =
  /^(x-(vault|lockstep)-.*|connection|content-(length|type)|expect|host|idempotency-key|transfer-encoding|upgrade)$/;
const syntaxHint = `Write --header NAME=VALUE or --header NAME=@FILE. A variable has the form {"NAME":"VALUE"}.`;

/** Returns the headers for the address of `settings`, or undefined if it gets none. */
export function selectGatewayHeaders(settings: {
  readonly address: string;
  readonly gateway?: Gateway | undefined;
}): HttpHeaders | undefined {
  const { address, gateway } = settings;
  return gateway !== undefined && includesAddresses(gateway.address, address) ? gateway.headers : undefined;
}

/** Merges sets of headers. A later value wins, and an empty one removes its header. Returns undefined for none. */
export function mergeHeaders(...sets: readonly (HttpHeaders | undefined)[]): HttpHeaders | undefined {
  const merged = new Map(sets.flatMap((set) => Object.entries(set ?? {})));
  const entries = [...merged].filter(([, value]) => value !== '');
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Parses the values of `--header`: `NAME=VALUE` or `NAME=@FILE`. */
export function parseHeaderOptions(pairs: readonly string[] = []): HttpHeaders {
  return Object.fromEntries(
    pairs.map((pair) => {
      const [name = '', value] = pair.split(/=(.*)/s);
      return parseHeader(name, value?.startsWith('@') === true ? readTextFile(value.slice(1)) : value);
    }),
  );
}

/** Parses `LOCKSTEP_HEADERS` or `VAULT_HEADERS`, a JSON object of strings. */
export function parseHeaderVariable(text = '{}'): HttpHeaders {
  const headers = tryParseJsonObject(text);
  if (headers === undefined)
    throw createLocalError('LOCKSTEP_HEADERS or VAULT_HEADERS is not a JSON object', syntaxHint);
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => parseHeader(name, value)));
}

function parseHeader(given: string, value: unknown): readonly [string, string] {
  const name = given.trim().toLowerCase();
  if (!/^[\w-]+$/.test(name) || typeof value !== 'string')
    throw createLocalError('a header needs a name and a value', syntaxHint);
  if (reservedNames.test(name)) throw createLocalError(`the header ${name} is reserved; give another`, syntaxHint);
  if (/[^ -~]/.test(value.trim()))
    throw createLocalError(`the header ${name} must be one line of printable ASCII characters`, syntaxHint);
  return [name, value.trim()];
}
