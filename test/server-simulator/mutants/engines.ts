import type { ServerMutant } from '../mutant.ts';

// biome-ignore format: a table
const rows = [
  ['check-and-set-ignored', 'kv-version/check-and-set', 'kv', '/engine-kv/src/write-secret.ts',
    'cas !== undefined && cas !== (', 'cas !== undefined && cas > ('],
  ['undelete-ignored', 'kv-version/read', 'kv', '/engine-kv/src/apply.ts',
    '{ ...version, deletionMs })', 'version)'],
  ['trim-deletes-minimum-version', 'transit/decryption', 'transit', '/engine-transit/src/apply.ts',
    'fact.minAvailableVersion', 'fact.minAvailableVersion + Math.sign(fact.minAvailableVersion)'],
  ['transit-timer-missing', 'transit/stops-rotating', 'transit', '/engine-transit/src/apply.ts',
    'findNextRotationMs(state, name, settings)', 'undefined'],
  ['any-key-exportable', 'rule/transit', 'transit', '/export-key.ts',
    '!isPublic && !settings.isExportable', 'false'],
  ['domain-suffix-allowed', 'certificate/exceeds-role', 'pki', '/name-rules.ts',
    '(host.endsWith(`.${domain}`)', '(host.endsWith(domain)'],
  ['tidy-deletes-current-revocations', 'certificate/crl', 'pki', '/tidy/expired.ts',
    'now - Math.max(work.revokedSafetySeconds, listed)', 'Infinity'],
  ['ca-timer-missing', 'ca-rotation/', 'ca-rotation', '/engine-pki/src/rotation/apply.ts',
    'decodeRotationState(fact).dueMs', 'undefined'],
  ['taint-not-sent-to-parent', 'ca-rotation/tainted', 'ca-rotation', '/rotation/taint.ts',
    'await draft.sendToParent(', 'void ('],
  ['leased-account-swept', 'database/account-ends-early', 'database', '/sweep-orphans.ts',
    'state.get(leasedUserStorageKey(username)) !== undefined', 'false'],
  ['failed-drop-ends-lease', 'database/account-outlives-lease', 'database', '/leased-users.ts',
    'hosts, statements }, call.signal)', 'hosts, statements }, call.signal).catch(() => {})'],
  ['static-password-not-stored', 'database/stops-rotating', 'database', '/engine-database/src/apply.ts',
    'current: { ...next,', 'current: { ...next, ...before.current,'],
  ['root-password-not-stored', 'database/stops-rotating', 'database', '/engine-database/src/apply.ts',
    'password: fact.password, nextPassword', 'nextPassword'],
  ['any-txt-record-accepted', 'acme-accepts/unvalidated-name', 'acme', '/challenge-validators.ts',
    "parts.join('') === wanted", 'true'],
  ['totp-code-reusable', 'used-twice/totp', 'one-time-passwords', '/engine-totp/src/codes.ts',
    '.includes(counter)', '.includes(-1)'],
  ['audited-header-kept', 'lost-write/setting', 'settings', '/audit/apply.ts',
    "case 'auditedHeaderDeleted':", "case 'auditedHeaderDeleted': return;"],
] as const;

export const mutants: readonly ServerMutant[] = rows.map(([name, invariant, workload, module, from, to]) => {
  return { name, invariant, workloads: [workload], patches: [{ module, from, to }] };
});
