// Checks each path that a service uses. It reads a KV secret only to see the names of its fields, and issues nothing.
import { shell, words } from '@lockstep/contract/command-line';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { ServiceCheckStep } from '@lockstep/reports/service-reports';
import { requireWorkingConnection } from '@lockstep/engine-database/credentials/check-role';
import { findRole, findStaticRole } from '@lockstep/engine-database/roles/find-role';
import { requireSecretVersion } from '@lockstep/engine-kv/read-secret';
import { validateLeafRequest } from '@lockstep/engine-pki/certificates/issue-certificate';
import { issueFields, parseRequestedNames } from '@lockstep/engine-pki/certificates/issue-fields';
import { loadIssuers } from '@lockstep/engine-pki/issuers/issuer-chains';
import { listTrustAnchors } from '@lockstep/engine-pki/issuers/trust-anchors';
import { roleKey } from '@lockstep/engine-pki/keys';
import { requireRole } from '@lockstep/engine-pki/roles/role-profile';
import type { Acl } from '@lockstep/policy/acl';
import { getServiceRoleName } from '@lockstep/service/names';
import type { CertificateNeed, Need } from '@lockstep/service/needs';
import { areRequestedCallsAllowed, createExternalCallsPausedError } from '../../../../apply/external-calls.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { Visibility } from '../../../access/inventory/reports/visibility.ts';
import { findDenial, openMount, type ServiceContext } from './context.ts';
import { fail, failOnError, type Finding, pass, restoreDerived, warn } from './step.ts';
import { listLostFields } from '@lockstep/engine-kv/required-fields';
import { findCertificate, readVersionList } from '@lockstep/engine-public-ca/records';
import { keyFieldNames } from '@lockstep/engine-public-ca/versions';
import { createReservedFieldFinder } from '@lockstep/service/reserved-fields';
import { findRequestViolation } from '../allowed-requests.ts';

/** Maximum field names in the message of a step. */
const namedFieldsMax = 20;
/** Maximum total length of the field names that a check returns for one secret. */
const fieldNamesLengthMax = 32 * 1024;

interface NeedContext extends ServiceContext {
  /** The service's. */
  readonly acl: Acl | undefined;
  /** What the client of the check may see. */
  readonly visibility: Visibility;
}

type ReadNeed = Exclude<Need, CertificateNeed>;

export function getStepKind({ kind }: Need): ServiceCheckStep['kind'] {
  if (kind === 'dynamic-credential' || kind === 'static-credential') return 'database';
  return kind === 'certificate' ? kind : 'secret';
}

export async function checkNeed(context: NeedContext, need: Need): Promise<ServiceCheckStep> {
  const call = openMount(context, need.mount);
  const path =
    need.kind === 'certificate' ? `${need.mount}sign/${getServiceRoleName(context.service.name)}` : need.apiPath;
  const found =
    call === undefined
      ? fail(`the mount ${need.mount} is being disabled`, 'change the definition')
      : await checkObject(context, call, need);
  const denial = found.result === 'failed' ? undefined : findDenial(context, context.acl, path, need.capability);
  return { kind: getStepKind(need), subject: need.path, ...found, ...denial };
}

function checkObject(context: NeedContext, call: Call, need: Need): Finding | Promise<Finding> {
  switch (need.kind) {
    case 'kv-v1':
    case 'kv-v2':
      return failOnError('change the definition', () => checkSecret(context, call, need));
    case 'dynamic-credential':
      return failOnError('an operator must repair the connection', () => checkDynamicRole(context, call, need));
    case 'static-credential':
      return checkStaticRole(context, call, need);
    case 'certificate':
      return failOnError(`an operator must repair the issuer or the role in ${need.mount}`, () =>
        checkCertificates(context, call, need),
      );
    case 'public-certificate':
      return checkPublicCertificate(call, need);
    case 'allowed':
      return checkAllowedRequest(context, need);
    case 'other':
      return checkOtherPath(context, need);
    default:
      return need satisfies never;
  }
}

function checkSecret({ visibility, scope, service }: NeedContext, call: Call, need: ReadNeed): Finding {
  const path = need.path.slice(need.mount.length);
  const data = readSecretData(call, path);
  const names = typeof data === 'string' ? [] : Object.keys(data).filter((name) => data[name] !== null);
  const { fields, alternative, mayBeMisspelled } = findMissingFields(service, call, need, names);
  const missing = { missing_secret: { mount: need.mount.slice(0, -1), path, fields } };
  const values = (fields.length === 0 ? ['FIELD'] : fields).map((field) => words`${field}=VALUE`);
  const put = shell`lockstep kv put ${need.path} ${values}`;
  if (data === 'missing') return { ...fail('the secret does not exist', put), ...missing };
  if (data === 'deleted')
    return {
      ...fail(
        'the latest version is deleted',
        `restore it with lockstep kv undelete; ${shell`lockstep kv history ${need.path}`} shows the versions`,
      ),
      ...missing,
    };
  const paths = [need.apiPath, ...(need.kind === 'kv-v2' ? [`${need.mount}subkeys/${path}`] : [])];
  const isShown = names.join().length <= fieldNamesLengthMax && paths.some((one) => visibility.showsPath(scope, one));
  const shown = isShown ? { field_names: names } : {};
  const listed = isShown ? names : need.fields;
  const list = quoteAll(listed.slice(0, namedFieldsMax)) + (listed.length > namedFieldsMax ? ' and more' : '');
  if (fields.length > 0) {
    const add =
      need.kind === 'kv-v2' ? shell`lockstep kv patch ${need.path} ${values}` : `${put}, with its other fields`;
    const others = isShown && list !== '' ? `; it has ${list}` : '';
    const nextStep = mayBeMisspelled ? `correct the name in the definition, or run ${add}` : add + alternative;
    return { ...fail(`the secret has no field ${quoteAll(fields)}${others}`, nextStep), ...missing, ...shown };
  }
  if (names.length === 0) return { ...warn('the secret has no fields', put), ...missing, ...shown };
  return { ...pass(`the secret exists${list === '' ? '' : `, and has ${list}`}`), ...shown };
}

/** A field that has always been empty is not missing, but one that a write has emptied is. */
function findMissingFields(
  { requirements, createdMs, definition }: ServiceContext['service'],
  call: Call,
  need: ReadNeed,
  names: readonly string[],
): { readonly fields: readonly string[]; readonly alternative: string; readonly mayBeMisspelled?: boolean } {
  const requirement = requirements.find(({ path }) => path === need.path);
  const lost = listLostFields(call.state, need.path.slice(need.mount.length), createdMs);
  const present = new Set(names).difference(new Set(lost));
  const fields = [...new Set([...need.fields, ...(requirement?.fields ?? [])]).difference(present)];
  if (fields.length > 0 || requirement?.requiresAll !== true)
    return { fields, alternative: '', mayBeMisspelled: fields.some((field) => !lost.includes(field)) };
  // A reserved field is not required. The lost values are unknown, and a path is harmless for no reserved name.
  const findReserved = createReservedFieldFinder(Object.fromEntries(lost.map((field) => [field, '/'])));
  const reserved = findReserved(requirement, definition);
  const required = lost.filter((field) => !reserved.some((one) => one.field === field));
  return { fields: required, alternative: '; if the removal was intended, add "require" to the definition' };
}

export function readSecretData(call: Call, path: string): JsonObject | 'missing' | 'deleted' {
  try {
    return requireSecretVersion(call, { path, version: 0, replyName: undefined }).data;
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code !== 'not-found') throw error;
    return error.replyBody === undefined ? 'missing' : 'deleted';
  }
}

const quoteAll = (names: readonly string[]): string => names.map((name) => JSON.stringify(name)).join(', ');
const getRoleName = ({ path }: Need): string => path.slice(path.lastIndexOf('/') + 1);

async function checkDynamicRole(
  { runtime, scan, requirements }: ServiceContext,
  call: Call,
  need: ReadNeed,
): Promise<Finding> {
  const role = findRole(call.state, getRoleName(need));
  if (role === undefined)
    return fail('the role does not exist', `an operator must create ${need.mount}roles/${getRoleName(need)}`);
  const fieldProblem = checkCredentialFields(requirements, call, need);
  if (fieldProblem !== undefined) return fieldProblem;
  if (!areRequestedCallsAllowed(runtime))
    return fail(createExternalCallsPausedError().message, 'an operator must run lockstep lease resume');
  if (scan !== undefined) return pass('the role exists');
  await requireWorkingConnection(call, role);
  return pass(
    'the role exists, and its database responds; an operator can test its statements with lockstep database try',
  );
}

function checkStaticRole({ runtime, requirements }: ServiceContext, call: Call, need: ReadNeed): Finding {
  const rolePath = `${need.mount}static-roles/${getRoleName(need)}`;
  const role = findStaticRole(call.state, getRoleName(need));
  if (role === undefined) return fail('the role does not exist', `an operator must create ${rolePath}`);
  if (role.current === undefined) return fail('its first password is not set yet', `an operator must read ${rolePath}`);
  if (!areRequestedCallsAllowed(runtime))
    return fail(
      'the state was restored or recovered, so its password may be outdated, and is not rotated',
      'an operator must run lockstep lease resume',
    );
  return checkCredentialFields(requirements, call, need) ?? pass('the role exists, and has a credential');
}

/** Lists the fields that a database's password credential can have. Returns undefined for any other need. */
export function listCredentialFields({ state }: Call, need: Need): readonly string[] | undefined {
  if (getStepKind(need) !== 'database') return undefined;
  const isStatic = need.kind === 'static-credential';
  if ((isStatic ? findStaticRole : findRole)(state, getRoleName(need))?.credentialType !== 'password') return undefined;
  const rotation = ['ttl', 'last_vault_rotation', 'rotation_period', 'rotation_schedule', 'rotation_window'];
  return ['username', 'password', ...(isStatic ? rotation : [])];
}

function checkCredentialFields(
  requirements: ServiceContext['requirements'],
  call: Call,
  need: ReadNeed,
): Finding | undefined {
  const known = listCredentialFields(call, need);
  const requirement = requirements.find(({ path }) => path === need.path);
  const unknown = requirement?.fields.filter((field) => known?.includes(field) === false) ?? [];
  if (unknown.length === 0) return undefined;
  return {
    ...fail(`the credential has no field ${quoteAll(unknown)}`, 'select username or password in the definition'),
    failed_fields: unknown,
  };
}

async function checkCertificates({ service }: ServiceContext, call: Call, need: CertificateNeed): Promise<Finding> {
  const name = getServiceRoleName(service.name);
  if (call.state.get(roleKey(name)) === undefined)
    return fail(`the role ${need.mount}roles/${name} does not exist`, restoreDerived);
  const role = requireRole(call.state, name);
  const expiries = need.requests.map(({ commonName, altNames, ipSans, uriSans, ttlSeconds }) => {
    const given = { role: name, common_name: commonName, alt_names: altNames, ip_sans: ipSans, uri_sans: uriSans };
    const { values } = parseFields(issueFields, { ...given, ttl: ttlSeconds });
    const request = { names: parseRequestedNames(values), serialNumber: undefined, userIds: [] };
    return validateLeafRequest(call, role, values, request).signer.issuer.certificate.notAfterMs;
  });
  if ((await listTrustAnchors(await loadIssuers(call.state))).length === 0)
    return fail(
      "the mount's trust bundle is empty",
      `an operator must write the root to ${need.mount}issuers/import/cert`,
    );
  return pass(
    `the role allows the names, and its issuer is valid until ${new Date(Math.min(...expiries)).toISOString()}`,
  );
}

function checkAllowedRequest({ runtime, scope }: ServiceContext, need: Need): Finding {
  const violation = findRequestViolation(runtime, scope, need);
  return violation === undefined
    ? pass(`the service may ${need.capability} the path; only a request tests that its object exists`)
    : fail(`it ${violation}`, 'change the definition');
}

function checkPublicCertificate(call: Call, need: ReadNeed): Finding {
  const name = need.path.slice(`${need.mount}keys/`.length);
  const path = `${need.mount}certificates/${name}`;
  const unknown = need.fields.filter((field) => !keyFieldNames.includes(field));
  if (unknown.length > 0)
    return {
      ...fail(`a public certificate has no field ${quoteAll(unknown)}`, `use one of ${quoteAll(keyFieldNames)}`),
      failed_fields: unknown,
    };
  if (findCertificate(call.state, name) === undefined)
    return fail('the certificate is not declared', shell`lockstep write ${path} names=NAME`);
  const latest = readVersionList(call.state, name).versions.at(-1);
  if (latest === undefined) return fail('the CA has not issued the certificate yet', shell`lockstep read ${path}`);
  if (latest.notAfterMs <= call.now) return fail('the certificate has expired', shell`lockstep read ${path}`);
  return pass(`the certificate is valid until ${new Date(latest.notAfterMs).toISOString().slice(0, 10)}`);
}

function checkOtherPath({ runtime, scope }: ServiceContext, { apiPath }: Need): Finding {
  const mount = resolveMount(runtime, scope, 'read', apiPath);
  return mount?.routes.find('read', mount.relativePath).kind === 'found'
    ? warn('the path was not read, because that could create a credential', shell`lockstep read ${apiPath}`)
    : fail('the mount cannot read this path', 'change the definition');
}
