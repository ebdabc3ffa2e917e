import type { JsonObject } from '@lockstep/client/client';
import { differences } from '../declarative/compare.ts';
import { compareIdentity } from './compare-identity.ts';
import { objectsIn, textsIn } from './identity.ts';
import { findingsMax } from './limits.ts';
import { kindOfLogin, type Mount } from './mounts.ts';
import { type Move, namesAt, reportLoss } from './move.ts';
import { isEmpty, moveObjects } from './objects.ts';
import { findLostDenies, movePolicies } from './policies.ts';
import { Report } from './report.ts';
import { Refusal, type Side, textIn } from './side.ts';

/** Fields that are not compared: they restrict no client, or the copy verifies them. Every other field must be equal. */
// biome-ignore format: one row for each kind of object
const exemptFields = {
  tuning: ['description', 'options', 'force_no_cache', 'listing_visibility', 'plugin_version', 'audit_non_hmac_request_keys', 'audit_non_hmac_response_keys', 'passthrough_request_headers', 'allowed_response_headers'],
  quota: ['inheritable'],
  certConfig: ['ocsp_cache_size', 'role_cache_size', 'disable_binding'],
  transitKey: ['keys', 'latest_version', 'backup_info', 'restore_info'],
  issuer: ['issuer_id', 'issuer_name', 'key_id', 'certificate', 'ca_chain', 'manual_chain', 'revocation_signature_algorithm', 'revoked', 'revocation_time', 'revocation_time_rfc3339'],
} as const;

/**
 * Reports each restriction that the old Vault applies to a mount and that this cluster would not apply after a switch.
 * A restriction that cannot be read counts as lost. Changes nothing.
 */
export async function checkRestrictions(move: Move, mount: Mount): Promise<void> {
  await checkUnsupported(move, mount);
  await checkQuotas(move, mount);
  await compareAt(move, `sys/mounts/${mount.path}tune`, exemptFields.tuning);
  if (mount.about['seal_wrap'] === true) reportLoss(move, mount.path, 'seal_wrap is not imported', ['seal_wrap']);
  await checkEngineSettings(move, mount);
  await checkImported(move, 'sys/policies', movePolicies);
  if (!mount.path.startsWith('auth/')) return;
  await findLostDenies(move, mount);
  await checkImported(move, 'auth/token/roles', (dry) =>
    moveObjects(dry, 'auth/token/', { path: 'roles', is: 'many' }),
  );
  await checkLockedUsers(move, mount);
  await failClosed(move, 'identity', () => compareIdentity(move, mount));
}

/** Reports login MFA and Sentinel policies, which Lockstep does not have. With `mount`, omits the MFA of other mounts. */
export async function checkUnsupported(move: Move, mount?: Mount): Promise<void> {
  for (const list of ['sys/policies/egp', 'sys/policies/rgp'])
    await eachObject(move, list, (path) => reportLoss(move, path, 'Lockstep has no Sentinel policies'));
  if (mount?.path.startsWith('auth/') === false) return;
  await eachObject(move, 'identity/mfa/login-enforcement', (path, enforcement) => {
    if (mount === undefined || mayApply(enforcement, mount))
      reportLoss(move, path, 'Lockstep has no login MFA: leave the auth method forwarded');
  });
}

/**
 * Returns whether an MFA enforcement may apply to a mount. One that names an entity or group applies to every auth
 * method.
 */
function mayApply(enforcement: JsonObject, { type, about }: Mount): boolean {
  return (
    textsIn(enforcement, 'auth_method_accessors').includes(textIn(about, 'accessor')) ||
    textsIn(enforcement, 'auth_method_types').map(kindOfLogin).includes(kindOfLogin(type)) ||
    !isEmpty(enforcement['identity_entity_ids']) ||
    !isEmpty(enforcement['identity_group_ids'])
  );
}

async function checkQuotas(move: Move, mount: Mount): Promise<void> {
  for (const list of ['sys/quotas/rate-limit', 'sys/quotas/lease-count'])
    await eachObject(move, list, async (path, quota) => {
      const scope = textIn(quota, 'path');
      if (mount.path.startsWith(scope) || scope.startsWith(mount.path)) await compareAt(move, path, exemptFields.quota);
    });
}

async function checkLockedUsers(move: Move, { about }: Mount): Promise<void> {
  const path = 'sys/locked-users';
  await failClosed(move, path, async () => {
    const isLocked = objectsIn(await move.from.ask('GET', path), 'by_namespace')
      .flatMap((namespace) => objectsIn(namespace, 'mount_accessors'))
      .some((entry) => entry['mount_accessor'] === about['accessor'] && !isEmpty(entry['alias_identifiers']));
    if (isLocked) reportLoss(move, path, 'locked users could log in here: wait, or unlock them in the old Vault');
  });
}

/** Compares the settings inside a mount that an import does not copy or update. */
export async function checkEngineSettings(move: Move, { path, type }: Mount): Promise<void> {
  await failClosed(move, path, async () => {
    if (type === 'cert') await compareAt(move, `${path}config`, exemptFields.certConfig);
    if (type === 'transit') {
      await compareAt(move, `${path}config/keys`);
      for (const name of await namesAt(move.to, `${path}keys`)) {
        const key = `${path}keys/${name}`;
        const [old, local] = await readBoth(move, key);
        compare(move, key, { old, local }, exemptFields.transitKey);
      }
    }
    if (type !== 'pki') return;
    const acme = `${path}config/acme`;
    if ((await move.to.ask('GET', acme))?.['enabled'] === true) await compareAt(move, acme);
    const issuers = await readIssuers(move.from, path);
    for (const [certificate, local] of await readIssuers(move.to, path)) {
      const name = textIn(local, 'issuer_name') || textIn(local, 'issuer_id');
      compare(move, `${path}issuer/${name}`, { old: issuers.get(certificate), local }, exemptFields.issuer);
    }
  });
}

/** Returns issuers by certificate, because their ids differ between the servers. */
async function readIssuers(side: Side, mount: string): Promise<ReadonlyMap<string, JsonObject>> {
  const issuers = new Map<string, JsonObject>();
  for (const id of await namesAt(side, `${mount}issuers`)) {
    const issuer = await side.ask('GET', `${mount}issuer/${id}`);
    issuers.set(textIn(issuer, 'certificate').trim(), { ...issuer, usage: textIn(issuer, 'usage').split(',') });
  }
  return issuers;
}

/** Runs a part of the full import without writing, and reports every object that is missing or different here. */
async function checkImported(move: Move, list: string, run: (dry: Move) => Promise<void>): Promise<void> {
  const report = new Report(() => {});
  const dry = { isDryRun: true, comparesOnly: true, overwrites: false, replaces: false, onRead: () => {} };
  await failClosed(move, list, () => run({ ...move, ...dry, report }));
  for (const { path, kind, why } of report.findings) if (kind !== 'incomplete') reportLoss(move, path, why);
  if (report.findings.length === findingsMax) reportLoss(move, list, 'there are too many findings to check');
}

async function compareAt(move: Move, path: string, exempt: readonly string[] = []): Promise<void> {
  await failClosed(move, path, async () => {
    const [old, local] = await readBoth(move, path);
    if (old !== undefined) compare(move, path, { old, local }, exempt);
  });
}

async function readBoth({ from, to }: Move, path: string): Promise<readonly (JsonObject | undefined)[]> {
  return await Promise.all([from.ask('GET', path), to.ask('GET', path)]);
}

function compare(
  move: Move,
  path: string,
  { old, local = {} }: { readonly old: JsonObject | undefined; readonly local: JsonObject | undefined },
  exempt: readonly string[],
): void {
  if (old === undefined) return reportLoss(move, path, 'the old Vault does not have it: delete it here');
  const lost = differences(local, old).filter(
    ({ field, now, wanted }) => !exempt.includes(field) && !(isEmpty(now) && isEmpty(wanted)),
  );
  if (lost.length === 0) return;
  const settings = lost.map(({ field, wanted }) => `${field}=${JSON.stringify(wanted)}`);
  const fields = lost.map(({ field }) => field);
  reportLoss(move, path, `set these here as in the old Vault: ${settings.join(' ')}`, fields);
}

async function eachObject(
  move: Move,
  list: string,
  check: (path: string, object: JsonObject) => void | Promise<void>,
): Promise<void> {
  await failClosed(move, list, async () => {
    for (const name of await namesAt(move.from, list)) {
      const object = await move.from.ask('GET', `${list}/${name}`);
      if (object !== undefined) await check(`${list}/${name}`, object);
    }
  });
}

async function failClosed(move: Move, path: string, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    reportLoss(move, path, `it could not be checked for restrictions: ${error.message}`);
  }
}
