import { type IdentityFact, identityFacts } from '@lockstep/auth/identity/facts.generated';
import { type TokenFact, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { newestFactVersion as factVersion } from '@lockstep/contract/fact-version';
import type { FactRecord } from '@lockstep/server/apply/transaction';
import { rootNamespaceMounts as mounts } from '@lockstep/storage/mounts';
import { links } from './containment-scenario.fixture.ts';

const stored = {
  type: 'hostStored',
  group: 'web',
  entityId: 'entity',
  mount: 'mount',
  mountAccessor: 'auth_approle_1',
  roleUid: 'role',
  secretIdAccessor: 'accessor',
  links,
  expiresMs: 2 ** 46,
  contactMs: 0,
  nextReportMs: 0,
  machineId: '',
  nextEnrollmentMs: 0,
} as const;
const reportJson = JSON.stringify({ agent_version: '1.0.0', services: [] });

const enrollmentRule = {
  type: 'enrollmentRuleStored',
  loginMount: 'mount',
  role: 'web',
  hostsMax: 10,
  removeAfterSeconds: 900,
} as const;

const userInvitation = {
  type: 'userInvitationStored',
  secretHash: Buffer.alloc(32, 1),
  expiresMs: Date.UTC(2100, 0),
  authorTokenId: 'author',
  groups: ['shop'],
  policies: ['web'],
  userVersion: 0,
  teamOrigin: undefined,
} as const;

const hostFacts: readonly IdentityFact[] = [
  ...['enrolled', 'removed'].map((name) => ({ ...stored, name, aliasName: `hosts-web/${name}` })),
  { type: 'hostReported', name: 'enrolled', contactMs: 1, nextReportMs: 2, reportJson },
  { type: 'hostRemoved', name: 'removed' },
  { ...stored, name: 'i-1', aliasName: 'hosts-web/i-1', expiresMs: 0, machineId: 'machine', nextEnrollmentMs: 3 },
  ...['web', 'gone'].map((group) => ({ ...enrollmentRule, group })),
  { type: 'silenceCheckScheduled', group: 'web', dueMs: 2 ** 46, streak: 2, hasContact: true },
  { type: 'enrollmentRuleRemoved', group: 'gone' },
  ...['barred', 'allowed'].map((name) => ({ type: 'hostBarred', name, group: 'web' }) as const),
  { type: 'hostAllowed', name: 'allowed' },
  ...['invited', 'accepted'].map((name) => ({ ...userInvitation, name })),
  { ...userInvitation, name: 'reset', groups: [], policies: [], userVersion: 7 },
  { type: 'userInvitationRemoved', name: 'accepted' },
];

const retirement = {
  type: 'principalRetired',
  shares: ['team'],
  tenant: 'root',
  retiredMs: 1,
  allowsLaterLinks: false,
  containment: undefined,
} as const;
const retirementFacts: readonly TokenFact[] = [
  { ...retirement, principal: ':s:kept', expiresMs: 2 ** 46 },
  { ...retirement, principal: ':s:expired', expiresMs: 2 ** 46 },
  { ...retirement, principal: ':l:service', expiresMs: 2 ** 46, allowsLaterLinks: true },
  {
    type: 'retirementsScanned',
    keys: [':s:kept', ':l:service'].map((one) => `retirement-ending/0000000000000001/${one}`),
  },
  { type: 'retirementsExpired', keys: [`retirement-expiry/00${2 ** 46}/:s:expired`] },
  { type: 'retirementsRestored', id: 'recorded' },
];

/** Every fact about hosts and their removal. They are built directly, because a recording has no leader jobs. */
export const hostScenarioFacts: readonly FactRecord[] = [
  ...hostFacts.map((fact) => ({ mount: mounts.identity, factVersion, fact: identityFacts.encode(fact) })),
  ...retirementFacts.map((fact) => ({ mount: mounts.token, factVersion, fact: tokenFacts.encode(fact) })),
];
