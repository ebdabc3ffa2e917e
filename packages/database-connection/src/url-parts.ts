import { fieldError } from '@lockstep/contract/errors';

/** Splits `host`, `host:port` or `[::1]:port`. A missing part is empty. Returns undefined for other input. */
export function splitHostAndPort(address: string): { readonly host: string; readonly port: string } | undefined {
  const match = /^(?:\[([^\]]+)\]|([^:]*))(?::(\d*))?$/.exec(address);
  return match === null ? undefined : { host: match[1] ?? match[2] ?? '', port: match[3] ?? '' };
}

/** Parses a port in `connection_url`. Returns `defaultPort` for empty text. */
export function parsePort(text: string, defaultPort: number): number {
  const port = text === '' ? defaultPort : Number(text);
  if (!/^\d*$/.test(text) || port < 1 || port > 65_535) throw fieldError('connection_url', 'has an invalid port');
  return port;
}

export function percentDecode(value: string): string {
  try {
    return decodeURIComponent(value);
  } catch (cause) {
    throw fieldError('connection_url', 'has invalid percent-encoding', { cause });
  }
}

/** Returns a parameter of `connection_url`, which must be one of `choices`. The first choice is the default. */
export function readEnumUrlParameter<const Choice extends string>(
  parameters: ReadonlyMap<string, string>,
  name: string,
  choices: readonly Choice[],
): Choice {
  const value = parameters.get(name) || choices[0];
  const found = choices.find((choice) => choice === value);
  if (found !== undefined) return found;
  throw fieldError('connection_url', `has the unsupported ${name} "${value}"; use one of: ${choices.join(', ')}`);
}

export function throwUnsupportedUrlParameter(name: string, advice: string): never {
  throw fieldError('connection_url', `has the parameter "${name}", which is not supported: ${advice}`);
}
