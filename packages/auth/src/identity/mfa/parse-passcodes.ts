// Error messages in this file never quote the input, because any part of it may be a passcode.
import { fieldError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { MfaPasscodes } from '@lockstep/contract/login-mfa';
import { Secret } from '@lockstep/contract/secret';

/** Maximum passcodes in one request. */
const mfaPasscodesPerRequestMax = 64;

/** Name of the HTTP header and gRPC metadata key for a login in one request. */
export const mfaHeader = 'x-vault-mfa';

/**
 * Parses `X-Vault-MFA` values of the form `METHOD[:[passcode=]CODE]`.
 * Proxies and gRPC join repeated values with commas.
 *
 * @returns Undefined if the request has no value.
 * @throws {LockstepError} `invalid-input` if a value is malformed.
 */
export function parseMfaHeader(values: readonly string[]): MfaPasscodes | undefined {
  const elements = values.flatMap((value) => value.split(',').map((part) => part.trim())).filter((part) => part !== '');
  if (elements.length === 0) return undefined;
  const credentials = elements.map((element): readonly [string, string] => {
    const colon = element.indexOf(':');
    if (colon === 0 || colon === element.length - 1) throw fieldError(mfaHeader, 'must have the form METHOD:PASSCODE');
    return colon < 0 ? [element, ''] : [element.slice(0, colon), element.slice(colon + 1)];
  });
  return collectPasscodes(mfaHeader, credentials);
}

/** Parses the `mfa_payload` of `sys/mfa/validate`, which maps each method to a list of credentials. */
export function parseMfaPayload(payload: JsonObject): MfaPasscodes {
  const credentials = Object.entries(payload).flatMap(([method, values]) => {
    if (!Array.isArray(values) || !values.every((value) => typeof value === 'string'))
      throw fieldError('mfa_payload', 'must map each method to a list of strings, as in {"METHOD": ["PASSCODE"]}');
    return values.map((value): readonly [string, string] => [method, value]);
  });
  return collectPasscodes('mfa_payload', credentials);
}

function collectPasscodes(field: string, credentials: readonly (readonly [string, string])[]): MfaPasscodes {
  if (credentials.length > mfaPasscodesPerRequestMax)
    throw fieldError(field, `must have at most ${mfaPasscodesPerRequestMax} passcodes`);
  const passcodes = new Map<string, Secret>();
  for (const [method, credential] of credentials) {
    if (credential === '') continue;
    if (passcodes.has(method)) throw fieldError(field, 'must have only one passcode for each method');
    passcodes.set(method, Secret.fromText(credential.replace(/^passcode=/, '')));
  }
  return passcodes;
}
