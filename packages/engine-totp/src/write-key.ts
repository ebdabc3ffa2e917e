import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, integerField, textField, type FieldValues } from '@lockstep/contract/fields';
import type { StoredSecrets } from '@lockstep/contract/route-members';
import { Secret } from '@lockstep/contract/secret';
import { secretField } from '@lockstep/contract/secret-fields';
import { renderQrCodePng } from '@lockstep/otp/barcode';
import { decodeBase32 } from '@lockstep/otp/base32';
import { barcodePixelsMax, totpSecretBytesMax, totpNameLengthMax, totpPeriodSecondsMax } from '@lockstep/otp/limits';
import { buildOtpauthUrl } from '@lockstep/otp/totp';
import type { TotpFact, TotpKey } from './facts.generated.ts';
import { readTotpKey, readUsedTimeSteps } from './records.ts';

/** Maximum length of an `otpauth://` URL. */
const otpauthUrlLengthMax = 2_048;

export type WriteTotpKeyRequest = FieldValues<typeof keyFields>;
export const nameField = textField({
  description: 'Name of the key',
  required: true,
  max: totpNameLengthMax,
});
const anyInteger = { min: Number.MIN_SAFE_INTEGER };
export const keyFields = {
  name: nameField,
  generate: booleanField({ description: 'Generate the key instead of importing one', default: false }),
  exported: booleanField({ description: 'Return the URL and QR code of a generated key', default: true }),
  key_size: integerField({ description: 'Size of a generated key in bytes', default: 20, ...anyInteger }),
  qr_size: integerField({ description: 'Size of the QR code in pixels; 0 omits it', default: 200, ...anyInteger }),
  url: secretField(
    textField({
      description: 'An otpauth://totp/ URL to import instead of the individual fields',
      default: '',
      max: otpauthUrlLengthMax,
    }),
  ),
  key: secretField(textField({ description: 'Base32-encoded key to import', default: '', max: otpauthUrlLengthMax })),
  issuer: textField({ description: 'Name of the issuing organization', default: '', max: totpNameLengthMax }),
  account_name: textField({ description: 'Name of the account', default: '', max: totpNameLengthMax }),
  algorithm: textField({ description: 'Hash algorithm: SHA1, SHA256 or SHA512', default: 'SHA1' }),
  digits: integerField({ description: 'Number of digits in a code: 6 or 8', default: 6 }),
  period: durationField({ description: 'Validity period of each code', default: 30 }),
  skew: integerField({ description: 'Allowed clock skew in periods: 0 or 1', default: 1 }),
};

type KeyParameters = Pick<WriteTotpKeyRequest, 'key' | 'issuer' | 'account_name' | 'algorithm' | 'digits' | 'period'>;

function throwInvalidInput(rule: string): never {
  throw new LockstepError('invalid-input', rule);
}

/** Generates or imports a key, replacing any key with the same name. */
export function writeKey(call: Call, request: WriteTotpKeyRequest): Decision<TotpFact> {
  if (!/^\w([\w.@-]*\w)?$/.test(request.name))
    throwInvalidInput('name may contain letters, digits, "_", and between them ".", "@" and "-"');
  const created = request.generate ? generateSecret(call, request) : undefined;
  const parameters = request.url === '' ? request : parseOtpauthUrl(request);
  const key = { ...requireParameters(parameters, request.skew), secret: created ?? decodeSecret(parameters.key) };
  const fact: TotpFact = { type: 'keyWritten', name: request.name, ...key };
  if (created === undefined || !request.exported) {
    return { facts: [fact, ...preserveUsedCodes(call, request.name, key)], reply: {} };
  }
  const url = buildOtpauthUrl(key);
  if (url.length > otpauthUrlLengthMax)
    throwInvalidInput(`issuer and account_name must fit in a url of ${otpauthUrlLengthMax} characters`);
  const image = request.qr_size === 0 ? {} : { barcode: renderQrCodePng(url, request.qr_size).toString('base64') };
  return { facts: [fact], reply: { data: { ...image, url } }, isSecret: true };
}

/** A declared key may be in any form of base32, or in a URL. */
export function getStoredKey({ state }: Call, request: WriteTotpKeyRequest): StoredSecrets {
  const isStored = (): boolean => {
    const { key } = request.url === '' ? request : parseOtpauthUrl(request);
    const stored = readTotpKey(state, request.name)?.secret;
    return stored !== undefined && new Secret(Buffer.from(stored)).equals(new Secret(decodeSecret(key)));
  };
  return { key: isStored, url: isStored };
}

/** Carries over the record of used codes if the same TOTP secret is written again, so that those codes stay invalid. */
function preserveUsedCodes({ state }: Call, name: string, key: TotpKey): readonly TotpFact[] {
  const before = readTotpKey(state, name);
  if (before?.periodSeconds !== key.periodSeconds || Buffer.compare(before.secret, key.secret) !== 0) return [];
  return readUsedTimeSteps(state, name).map((counter) => ({ type: 'codeUsed', name, counter }));
}

function generateSecret(call: Call, request: WriteTotpKeyRequest): Buffer {
  if (request.key !== '') throwInvalidInput('a key should not be passed if generate is true');
  if (request.url !== '') throwInvalidInput('a url should not be passed if generate is true');
  if (request.account_name === '') throwInvalidInput('the account_name value is required for generated keys');
  if (request.issuer === '') throwInvalidInput('the issuer value is required for generated keys');
  if (request.key_size < 1) throwInvalidInput('the key_size value must be greater than zero');
  if (request.key_size > totpSecretBytesMax)
    throwInvalidInput(`the key_size value must be at most ${totpSecretBytesMax}`);
  if (request.qr_size < 0) throwInvalidInput('the qr_size value must be greater than or equal to zero');
  if (request.qr_size > barcodePixelsMax) throwInvalidInput(`the qr_size value must be at most ${barcodePixelsMax}`);
  return call.random(request.key_size);
}

function decodeSecret(text: string): Buffer {
  if (text === '') throwInvalidInput('the key value is required');
  const secret = decodeBase32(text);
  return secret === undefined || secret.length === 0
    ? throwInvalidInput('invalid key value: it must be base32')
    : secret;
}

function requireParameters(given: KeyParameters, skew: number): Omit<TotpKey, 'secret'> {
  const algorithm = given.algorithm.toUpperCase();
  if (!['SHA1', 'SHA256', 'SHA512'].includes(algorithm)) throwInvalidInput('the algorithm value is not valid');
  if (given.digits !== 6 && given.digits !== 8) throwInvalidInput('the digits value can only be 6 or 8');
  if (given.period < 1) throwInvalidInput('the period value must be greater than zero');
  if (given.period > totpPeriodSecondsMax)
    throwInvalidInput(`the period value must be at most ${totpPeriodSecondsMax} seconds`);
  if (skew !== 0 && skew !== 1) throwInvalidInput('the skew value must be 0 or 1');
  const { issuer, account_name: accountName, digits, period: periodSeconds } = given;
  return { issuer, accountName, algorithm, digits, periodSeconds, skew };
}

/** Parses an `otpauth://` URL. The algorithm, digits and period default to the request's values. */
function parseOtpauthUrl(request: WriteTotpKeyRequest): KeyParameters {
  const url = URL.parse(request.url);
  if (url === null || url.protocol !== 'otpauth:' || url.host !== 'totp')
    throwInvalidInput('the url must begin with otpauth://totp/');
  const label = parseLabel(url);
  const number = (name: 'digits' | 'period'): number => {
    const text = url.searchParams.get(name);
    if (text === null) return request[name];
    return /^\d{1,6}$/.test(text)
      ? Number(text)
      : throwInvalidInput(`an error occurred while parsing ${name} value in url`);
  };
  return {
    key: url.searchParams.get('secret') ?? '',
    issuer: url.searchParams.get('issuer') ?? label.issuer,
    account_name: label.accountName,
    algorithm: url.searchParams.get('algorithm') ?? request.algorithm,
    digits: number('digits'),
    period: number('period'),
  };
}

/** Parses the URL's label, which is `issuer:account` or only `account`. */
function parseLabel({ pathname }: URL): { readonly issuer: string; readonly accountName: string } {
  let label: string;
  try {
    label = decodeURIComponent(pathname.slice(1));
  } catch {
    return throwInvalidInput('the url has a label that cannot be decoded');
  }
  const colon = label.indexOf(':');
  return { issuer: label.slice(0, Math.max(colon, 0)), accountName: label.slice(colon + 1).trim() };
}
