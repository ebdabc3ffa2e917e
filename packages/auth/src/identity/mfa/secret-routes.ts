import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldValues,
  integerField,
  textField,
  refuseNull,
} from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { Secret } from '@lockstep/contract/secret';
import { renderQrCodePng } from '@lockstep/otp/barcode';
import { decodeBase32 } from '@lockstep/otp/base32';
import { totpSecretBytesMax } from '@lockstep/otp/limits';
import { buildOtpauthUrl, type TotpParameters } from '@lockstep/otp/totp';
import type { IdentityFact, MfaMethod, MfaSecret } from '../facts.generated.ts';
import { listRecords } from '../list-records.ts';
import { readEntity } from '../read-identity.ts';
import { summarizeEntity } from '../replies.ts';
import { mfaSecretsPrefix } from './keys.ts';
import { mfaNameLengthMax } from './limits.ts';
import type { MfaEngineRuntime } from './mfa-runtime.ts';
import { findMfaMethod, listMfaMethods } from './namespaces.ts';
import { readMfaSecrets } from './records.ts';
import { totpAlgorithms, validateTotpParameters } from './totp-parameters.ts';

const route = createRouteFactory<IdentityFact>();
const methodField = textField({ description: 'ID of the method', required: true, max: mfaNameLengthMax });
const enrollmentFields = {
  method_id: methodField,
  entity_id: textField({ description: 'ID of the entity', required: true, max: mfaNameLengthMax }),
};
const importFields = {
  ...enrollmentFields,
  key: textField({ description: 'The secret in base32', required: true }),
  algorithm: textField({ description: "Hash algorithm; defaults to the method's", oneOf: totpAlgorithms }),
  digits: integerField({ description: "Number of digits in a code; defaults to the method's" }),
  period: durationField({ description: "Validity period of each code; defaults to the method's" }),
  skew: integerField({ description: "Allowed clock skew in periods; defaults to the method's", max: 1 }),
  replace: booleanField({ description: 'Replace another secret of the entity', default: true }),
  dry_run: refuseNull(booleanField({ description: 'Validate and compare, but change nothing', default: false })),
};

/** An entity's enrollment in a method. */
interface Enrollment {
  readonly entityId: string;
  readonly method: MfaMethod;
  /** Undefined if the entity is not enrolled. */
  readonly secret: MfaSecret | undefined;
  /** Removes the entity's secrets for deleted methods. Deleting a method does not scan the entities. */
  readonly cleanup: readonly IdentityFact[];
}

export function createSecretRoutes(runtime: MfaEngineRuntime): readonly Route<IdentityFact>[] {
  return [
    route.reviewed({
      operation: 'list',
      path: 'mfa/method/totp/:method_id/enrollments',
      summary: "List this namespace's entities that have a secret of a TOTP method",
      fields: { method_id: methodField, ...listPageFields },
      handle: async (call, input) => {
        // A deleted method's secrets remain stored until the entity's next enrollment.
        if (findMfaMethod(runtime.readConfigs(call), input.method_id) === undefined)
          throw new LockstepError('not-found', '');
        // A precondition may name only so many records, and a method can have more enrollments.
        const state = ignoreConflicts(call.state, 'the list informs a confirmation, and no decision depends on it');
        const entities = await listRecords(call, mfaSecretsPrefix, input, (id) =>
          readMfaSecrets(state, id).some(({ methodId }) => methodId === input.method_id)
            ? readEntity(state, id)
            : undefined,
        );
        const info = entities.map((entity) => [entity.id, summarizeEntity({ ...call, state }, entity)] as const);
        return { reply: { data: { keys: entities.map(({ id }) => id), key_info: Object.fromEntries(info) } } };
      },
    }),
    route.reviewed({
      operation: 'write',
      path: 'mfa/method/totp/generate',
      issues: 'mfa-secret',
      summary: "Generate a TOTP secret for the caller's entity",
      fields: { method_id: methodField },
      handle: (call, input) => {
        const entityId = call.caller?.entityId ?? '';
        if (entityId === '')
          throw new LockstepError('invalid-input', 'the token has no entity; log in with an auth method first');
        return generateSecret(call, readEnrollment(runtime, call, { ...input, entity_id: entityId }));
      },
    }),
    route.reviewed({
      operation: 'write',
      path: 'mfa/method/totp/admin-generate',
      issues: 'mfa-secret',
      summary: 'Generate a TOTP secret for an entity',
      fields: enrollmentFields,
      handle: (call, input) => generateSecret(call, readEnrollment(runtime, call, input)),
    }),
    route.reviewed({
      operation: 'write',
      path: 'mfa/method/totp/admin-import',
      restrictedBy: ['mfa/method/totp/admin-generate'],
      summary: "Import an entity's TOTP secret from another server",
      needsSudo: true,
      fields: importFields,
      rejectsUnknownFields: true,
      handle: (call, input) => importSecret(call, readEnrollment(runtime, call, input), input),
    }),
    route.reviewed({
      operation: 'write',
      path: 'mfa/method/totp/admin-destroy',
      summary: "Destroy an entity's TOTP secret, which also ends its lockout",
      allowedWhenDiskFull: true,
      fields: enrollmentFields,
      handle: (call, input) => {
        const { entityId, method, secret, cleanup } = readEnrollment(runtime, call, input);
        const removal = { type: 'mfaSecretRemoved', entityId, methodId: method.id } as const;
        return { facts: secret === undefined ? cleanup : [...cleanup, removal], reply: {} };
      },
    }),
  ];
}

function readEnrollment(
  runtime: MfaEngineRuntime,
  call: Call,
  input: FieldValues<typeof enrollmentFields>,
): Enrollment {
  const { method_id: methodId, entity_id: entityId } = input;
  const configs = runtime.readConfigs(call);
  const method = findMfaMethod(configs, methodId);
  if (method === undefined)
    throw new LockstepError('invalid-input', `configuration for method ID "${methodId}" does not exist`);
  if (readEntity(call.state, entityId) === undefined) throw new LockstepError('invalid-input', 'invalid entity ID');
  const secrets = readMfaSecrets(call.state, entityId);
  const methodIds = new Set(listMfaMethods(configs).map(({ id }) => id));
  return {
    entityId,
    method,
    secret: secrets.find((secret) => secret.methodId === methodId),
    cleanup: secrets
      .filter((secret) => !methodIds.has(secret.methodId))
      .map((secret) => ({ type: 'mfaSecretRemoved', entityId, methodId: secret.methodId })),
  };
}

/** Never replaces a secret. Otherwise a stolen token would be enough to take over the second factor. */
function generateSecret(call: Call, enrollment: Enrollment): Decision<IdentityFact> {
  const { entityId, method } = enrollment;
  if (enrollment.secret !== undefined)
    return { reply: { warnings: [`Entity already has a secret for MFA method "${method.name}"`] } };
  const key = { ...method, secret: call.random(method.keyBytes) };
  const url = buildOtpauthUrl({ ...key, accountName: entityId });
  const barcode = method.qrPixels === 0 ? '' : renderBarcode(url, method.qrPixels);
  return { ...storeSecret(call, enrollment, key), reply: { data: { barcode, url } }, isSecret: true };
}

function renderBarcode(url: string, pixels: number): string {
  try {
    return renderQrCodePng(url, pixels).toString('base64');
  } catch {
    // The cause is omitted because it could quote the URL.
    throw new LockstepError('failed-precondition', "the method's issuer is too long for a QR code; shorten it");
  }
}

function importSecret(
  call: Call,
  enrollment: Enrollment,
  input: FieldValues<typeof importFields>,
): Decision<IdentityFact> {
  const { method } = enrollment;
  const secret = decodeBase32(input.key);
  if (secret === undefined || secret.length === 0 || secret.length > totpSecretBytesMax)
    throw fieldError('key', `must be 1 to ${totpSecretBytesMax} bytes in base32`);
  const parameters = validateTotpParameters({
    algorithm: input.algorithm ?? method.algorithm,
    digits: input.digits ?? method.digits,
    period: input.period ?? method.periodSeconds,
    skew: input.skew ?? method.skew,
  });
  const isSameKey = enrollment.secret?.key.equals(new Secret(Buffer.from(secret))) === true;
  if (enrollment.secret !== undefined && !isSameKey && !input.replace)
    return { reply: { data: { changed: false, conflict: 'the entity has another secret here' } } };
  const reply = { data: { changed: !isSameKey } };
  return input.dry_run ? { reply } : { ...storeSecret(call, enrollment, { ...parameters, secret }), reply };
}

function storeSecret(call: Call, enrollment: Enrollment, totp: TotpParameters): Omit<Decision<IdentityFact>, 'reply'> {
  const { entityId, method, secret: before, cleanup } = enrollment;
  const { algorithm, digits, periodSeconds, skew } = totp;
  const key = new Secret(Buffer.from(totp.secret));
  // A repeated import must not make used codes valid again, or end a lockout.
  const isRepeat = before !== undefined && before.key.equals(key) && before.periodSeconds === periodSeconds;
  const history = isRepeat ? before : { createdMs: call.now, usedCounters: [], failureCount: 0, lockedUntilMs: 0 };
  const secret = { ...history, entityId, methodId: method.id, key, algorithm, digits, periodSeconds, skew };
  return { facts: [...cleanup, { type: 'mfaSecretStored', ...secret }] };
}
