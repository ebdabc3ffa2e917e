import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldValues, ignoreEmpty, integerField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { generateUuid } from '@lockstep/contract/uuid';
import { readBackFrom } from '@lockstep/contract/form-hints';
import { barcodePixelsMax, totpNameLengthMax, totpSecretBytesMax } from '@lockstep/otp/limits';
import type { IdentityFact, MfaMethod } from '../facts.generated.ts';
import { mfaMethodsMax, mfaNameLengthMax } from './limits.ts';
import type { MfaEngineRuntime } from './mfa-runtime.ts';
import { findMfaMethod, listMfaMethods, type MfaConfigChain, type NamespacedMfaMethod } from './namespaces.ts';
import { totpAlgorithms, validateTotpParameters } from './totp-parameters.ts';

/** Default number of consecutive wrong codes that starts a lockout, as in Vault. */
const defaultMfaAttemptsMax = 5;

const route = createRouteFactory<IdentityFact>();
const idField = { method_id: textField({ description: 'ID of the method', default: '', max: mfaNameLengthMax }) };
/** The settings of a TOTP method. */
export const totpMethodFields = {
  method_name: ignoreEmpty(
    textField({
      description: 'Unique name, which clients can use instead of the ID',
      default: '',
      max: mfaNameLengthMax,
    }),
  ),
  issuer: textField({ description: 'Name that authenticator apps show', required: true, max: totpNameLengthMax }),
  algorithm: textField({ description: 'Hash algorithm', refusesEmpty: true, oneOf: totpAlgorithms, default: 'SHA1' }),
  digits: integerField({ description: 'Number of digits in a code: 6 or 8', default: 6 }),
  period: durationField({ description: 'Validity period of each code', default: 30 }),
  skew: integerField({ description: 'Allowed clock skew in periods: 0 or 1', default: 1, max: 1 }),
  key_size: {
    ...integerField({ description: 'Size of a secret in bytes', default: 20, min: 1, max: totpSecretBytesMax }),
    emptyValue: 0,
  },
  qr_size: integerField({
    description: 'Size of the QR code in pixels; 0 omits it',
    default: 200,
    max: barcodePixelsMax,
  }),
  max_validation_attempts: integerField({
    description: `Number of consecutive wrong codes that starts a lockout; 0 selects ${defaultMfaAttemptsMax}`,
    default: 0,
  }),
};
const methodFields = { ...idField, ...totpMethodFields };
type MethodInput = FieldValues<typeof methodFields>;

export function createMethodRoutes(runtime: MfaEngineRuntime): readonly Route<IdentityFact>[] {
  return [
    ...['mfa/method', 'mfa/method/totp'].flatMap((path) => createReadRoutes(runtime, path)),
    route.reviewed({
      operation: 'write',
      path: 'mfa/method/totp',
      summary: 'Create a TOTP method, or update the one with this name',
      fields: totpMethodFields,
      replacesObject: (call, input) => findMethodByName(runtime.readConfigs(call), input.method_name) !== undefined,
      handle: (call, input) => writeMethod(call, runtime.readConfigs(call), { ...input, method_id: '' }),
    }),
    route.reviewed({
      operation: 'write',
      path: 'mfa/method/totp/:method_id',
      summary: 'Update a TOTP method',
      fields: methodFields,
      form: {
        noun: 'MFA method',
        common: ['issuer', 'method_name'],
        properties: { method_name: readBackFrom('name') },
        deletedList: 'mfa/method/totp/{name}/enrollments',
      },
      handle: (call, input) => writeMethod(call, runtime.readConfigs(call), input),
    }),
    route.reviewed({
      operation: 'write',
      path: 'mfa/method/totp/import',
      restrictedBy: ['mfa/method/totp/:method_id'],
      summary: 'Create or update a TOTP method with the ID that it has on another server',
      needsSudo: true,
      fields: methodFields,
      handle: (call, input) => {
        if (!/^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/.test(input.method_id))
          throw fieldError('method_id', 'must be a UUID in lower case');
        return { ...storeMethod(runtime.readConfigs(call), buildMethod(input.method_id, input)), reply: {} };
      },
    }),
    route.reviewed({
      operation: 'delete',
      path: 'mfa/method/totp/:method_id',
      summary: 'Delete a TOTP method that no enforcement uses',
      fields: idField,
      handle: (call, input) => deleteMethod(runtime.readConfigs(call), input.method_id),
    }),
    ...['duo', 'okta', 'pingid'].flatMap(createUnsupportedTypeRoutes),
  ];
}

function createReadRoutes(runtime: MfaEngineRuntime, path: string): readonly Route<IdentityFact>[] {
  return [
    route.harmless({
      operation: 'list',
      path,
      summary: 'List the MFA methods',
      fields: {},
      handle: (call) => {
        const methods = listMfaMethods(runtime.readConfigs(call));
        const info = Object.fromEntries(methods.map((method) => [method.id, formatMethod(method)]));
        return { reply: { data: { keys: Object.keys(info).sort(), key_info: info } } };
      },
    }),
    route.harmless({
      operation: 'read',
      path: `${path}/:method_id`,
      aliasOf: 'mfa/method/totp/:method_id',
      summary: 'Read an MFA method',
      fields: idField,
      handle: (call, input) => {
        const method = findMfaMethod(runtime.readConfigs(call), input.method_id);
        return { reply: method === undefined ? {} : { data: formatMethod(method) } };
      },
    }),
  ];
}

function createUnsupportedTypeRoutes(type: string): readonly Route<IdentityFact>[] {
  return [`mfa/method/${type}`, `mfa/method/${type}/:method_id`].map((path) =>
    route.reviewed({
      operation: 'write',
      path,
      summary: 'Report that this MFA type is not supported',
      isPathHint: true,
      fields: idField,
      handle: () => {
        throw new LockstepError(
          'not-found',
          `unsupported path: MFA type ${type} is not implemented; use identity/mfa/method/totp, or require MFA at your OIDC provider`,
        );
      },
    }),
  );
}

/** Creates or replaces a method. As in Vault, an omitted setting returns to its default, but the name is kept. */
function writeMethod(call: Call, configs: MfaConfigChain, input: MethodInput): Decision<IdentityFact> {
  const { method_id: id, method_name: name } = input;
  const before = id === '' ? findMethodByName(configs, name) : findMfaMethod(configs, id);
  if (id !== '' && before === undefined) throw new LockstepError('not-found', `MFA method "${id}" does not exist`);
  const method = { ...buildMethod(before?.id ?? generateUuid(call.random), input), name: name || (before?.name ?? '') };
  return { ...storeMethod(configs, method), reply: id === '' ? { data: { method_id: method.id } } : {} };
}

function findMethodByName([own]: MfaConfigChain, name: string): MfaMethod | undefined {
  return own.methods.find((method) => name !== '' && method.name === name);
}

function buildMethod(id: string, input: MethodInput): MfaMethod {
  if (input.issuer === '') throw fieldError('issuer', 'must be set');
  return {
    id,
    name: input.method_name,
    issuer: input.issuer,
    ...validateTotpParameters(input),
    keyBytes: input.key_size,
    qrPixels: input.qr_size,
    attemptsMax: input.max_validation_attempts || defaultMfaAttemptsMax,
  };
}

function storeMethod(configs: MfaConfigChain, method: MfaMethod): Omit<Decision<IdentityFact>, 'reply'> {
  requireNotInherited(configs, method.id);
  const others = configs[0].methods.filter(({ id }) => id !== method.id);
  if (method.name !== '' && others.some(({ name }) => name === method.name))
    throw fieldError('method_name', `"${method.name}" is the name of another MFA method`);
  if (others.length >= mfaMethodsMax)
    throw new LockstepError('invalid-input', `a namespace has at most ${mfaMethodsMax} MFA methods`);
  return { facts: [{ type: 'mfaMethodStored', ...method }] };
}

function deleteMethod(configs: MfaConfigChain, id: string): Decision<IdentityFact> {
  const [{ methods, enforcements }] = configs;
  if (!methods.some((method) => method.id === id)) {
    requireNotInherited(configs, id);
    return { reply: {} };
  }
  const user = enforcements.find(({ methodIds }) => methodIds.includes(id));
  if (user !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `MFA method "${id}" is still used by login enforcement "${user.name}"; change or delete the enforcement first`,
    );
  return { facts: [{ type: 'mfaMethodRemoved', id }], reply: {} };
}

function requireNotInherited([, ...ancestors]: MfaConfigChain, id: string): void {
  if (findMfaMethod(ancestors, id) !== undefined)
    throw new LockstepError('invalid-input', 'request namespace does not match method namespace');
}

function formatMethod(method: NamespacedMfaMethod): JsonObject {
  return {
    algorithm: method.algorithm,
    digits: method.digits,
    id: method.id,
    issuer: method.issuer,
    key_size: method.keyBytes,
    max_validation_attempts: method.attemptsMax,
    name: method.name,
    namespace_id: method.namespaceId,
    namespace_path: method.namespacePath,
    period: method.periodSeconds,
    qr_size: method.qrPixels,
    skew: method.skew,
    type: 'totp',
  };
}
