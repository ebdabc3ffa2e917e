import { parseAddress } from '@lockstep/client/addresses';
import { shell } from '@lockstep/contract/command-line';

/** Where the token of a request came from. */
export type TokenSource =
  | { readonly kind: 'none' }
  /** The command's input, or a response. */
  | { readonly kind: 'command' }
  | { readonly kind: 'variable'; readonly name: string }
  /** The store could not be read. */
  | { readonly kind: 'unavailable'; readonly reason: string }
  | {
      readonly kind: 'stored';
      readonly context: string | undefined;
      /** The description of the `TokenStore`. */
      readonly store: string;
      /** The list of addresses to which the token may be sent. */
      readonly address: string;
      /** False if another program stored the token. Its address is then that of the environment. */
      readonly isRecorded: boolean;
    };

interface TokenSettings {
  readonly address: string;
  readonly token: string | undefined;
  readonly tokenSource: TokenSource;
}

export const defaultPort = 8200;

/** Removes a stored token from settings with an address for which it was not stored. */
export function restrictTokenToAddress<T extends TokenSettings>(settings: T): T {
  const { tokenSource: source, address } = settings;
  const isAllowed = source.kind !== 'stored' || includesAddresses(source.address, address);
  return isAllowed ? settings : { ...settings, token: undefined };
}

/** Splits a comma-separated list of addresses. */
export function splitAddresses(list: string): readonly [string, ...string[]] {
  const [first = '', ...others] = list.split(',').map((address) => address.trim());
  return [first, ...others];
}

/**
 * Compares the schemes, hosts, ports and paths of two lists of addresses, in any order.
 * A malformed address equals only itself.
 */
export function isSameAddress(first: string, second: string): boolean {
  return includesAddresses(first, second) && includesAddresses(second, first);
}

/** Reports whether one list of addresses has each address of another. */
export function includesAddresses(list: string, wanted: string): boolean {
  const listed = new Set(splitAddresses(list).map(normalizeAddress));
  return splitAddresses(wanted).every((address) => listed.has(normalizeAddress(address)));
}

function normalizeAddress(text: string): string {
  try {
    const { isPlain, host, port, pathPrefix } = parseAddress(text, defaultPort);
    return `${isPlain} ${host.toLowerCase()} ${port} ${pathPrefix}`;
  } catch {
    // The client reports a malformed address when it connects.
    return text;
  }
}

/** Says where the token came from or why there is none, for an error's hint. */
export function describeTokenSource({ token, tokenSource: source }: TokenSettings): string {
  switch (source.kind) {
    case 'none':
      return 'No token was given: run lockstep login, or set LOCKSTEP_TOKEN (or VAULT_TOKEN).';
    case 'unavailable':
      return `No token was sent, because ${source.reason}.`;
    case 'command':
      return 'The token was given to this command.';
    case 'variable':
      return `The token came from ${source.name}.`;
    case 'stored':
      if (token !== undefined) return `The token came from ${source.store}.`;
      if (!source.isRecorded)
        return (
          `No token was sent, because lockstep login did not store the one in ${source.store}, so it goes only to ` +
          `${source.address}.\nRun lockstep login. If the token is for this address, set it in LOCKSTEP_ADDR.`
        );
      return (
        `No token was sent, because the one in ${source.store} is for ${source.address}. ` +
        'Run lockstep login.\nIf this is the same cluster, ' +
        `set LOCKSTEP_TOKEN=$(${shell`lockstep print token --context=${source.context ?? ''} --address=${splitAddresses(source.address)[0]}`}).`
      );
    default:
      return source satisfies never;
  }
}
