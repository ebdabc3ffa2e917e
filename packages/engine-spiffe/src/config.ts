import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldValues,
  ignoreEmpty,
  refuseNull,
  textField,
} from '@lockstep/contract/fields';
import { trustDomainField } from '@lockstep/spiffe/spiffe-id';
import { requireCaLifetimeWithinQuota } from '@lockstep/contract/scheduled-job';
import type { Config, SpiffeFact } from './facts.generated.ts';
import { jwtKeySpecs } from './issuer.ts';
import { keyLifetimeSecondsMin, parentCheckSecondsMax } from './limits.ts';
import { createIssuer } from './parent.ts';
import { findConfig, requireIssuers } from './records.ts';
import { getUncoveredRoleWarnings } from './roles.ts';
import { buildIssuersFact, plan } from './rotation.ts';
import { withBundleEvent } from './trust-bundle.ts';

/** Maximum `key_lifetime`, ten years. */
const keyLifetimeSecondsMax = 10 * 366 * 86_400;
/** Number of retired issuers at which changes of the key settings are refused. Rotation alone leaves at most one. */
const retiredIssuersMax = 8;

const defaults = { keyLifetimeSeconds: 86_400, refreshHintSeconds: 3_600, jwtAlgorithm: 'RS256' };

const configFields = {
  trust_domain: trustDomainField(
    ignoreEmpty(
      textField({ description: 'Trust domain, such as example.org; required at first', immutable: 'always' }),
    ),
  ),
  parent: refuseNull(
    textField({
      description: 'Path of the PKI mount that signs the CAs, or self for self-signed roots',
      creationDefault: { value: 'self' },
      immutable: 'always',
    }),
  ),
  key_lifetime: durationField({
    description: 'How long each CA and JWT key signs before it is replaced',
    creationDefault: { value: defaults.keyLifetimeSeconds },
  }),
  bundle_refresh_hint: durationField({
    description: 'How often verifiers should fetch the trust bundle; at most a tenth of key_lifetime',
    creationDefault: { value: defaults.refreshHintSeconds },
  }),
  jwt_issuer_url: textField({ description: "Base URL of the iss claim; defaults to the cluster's address" }),
  jwt_signing_algorithm: textField({
    description: 'Signature algorithm of JWT-SVIDs',
    oneOf: Object.keys(jwtKeySpecs),
    creationDefault: { value: defaults.jwtAlgorithm },
  }),
  jwt_oidc_compatibility_mode: booleanField({ description: 'Refuse JWT-SVIDs whose ID is longer than OIDC allows' }),
};

const route = createRouteFactory<SpiffeFact>();

export const configRoutes: readonly Route<SpiffeFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'config',
    summary: 'Configure the trust domain',
    fields: configFields,
    form: {
      update: 'merge',
      common: ['trust_domain', 'parent', 'key_lifetime', 'bundle_refresh_hint'],
      creationEffect:
        'The trust domain "{trust_domain}" and the parent "{parent}" cannot be changed later. Other values need another mount.',
    },
    handle: withBundleEvent(writeConfig),
  }),
  route.harmless({
    operation: 'read',
    path: 'config',
    summary: 'Read the configuration',
    fields: {},
    handle: readConfig,
  }),
];

/** Creates the trust domain with its first issuer, or updates the given settings. */
async function writeConfig(call: Call, fields: FieldValues<typeof configFields>): Promise<Decision<SpiffeFact>> {
  const before = findConfig(call.state);
  const config = mergeConfig(call, before, fields);
  validateConfig(config, before);
  requireCaLifetimeWithinQuota(call.cluster, 'key_lifetime', config.keyLifetimeSeconds);
  // The hint is also the interval at which rotation checks the parent and the reporters.
  if (config.refreshHintSeconds < parentCheckSecondsMax && call.cluster.hasRateQuota())
    throw fieldError(
      'bundle_refresh_hint',
      `must be at least ${parentCheckSecondsMax}s in a namespace with max_requests_per_second`,
    );
  const written: SpiffeFact = { type: 'configWritten', ...config };
  if (before === undefined) {
    const { issuer, parentRoots, parentFacts } = await createIssuer(call, config);
    const slots = { active: issuer, next: undefined, retired: [], retained: [], parentRoots };
    return { facts: [written, buildIssuersFact(call, config, slots, undefined)], parentFacts, reply: {} };
  }
  const issuers = requireIssuers(call.state);
  if (config.keyLifetimeSeconds === before.keyLifetimeSeconds && config.jwtAlgorithm === before.jwtAlgorithm)
    return { facts: [written, buildIssuersFact(call, config, issuers, issuers)], reply: {} };
  if (issuers.retired.length >= retiredIssuersMax)
    throw new LockstepError(
      'failed-precondition',
      `the trust bundle has ${retiredIssuersMax} retired issuers; change the key settings after one has expired`,
    );
  // A prepared issuer has signed nothing, so it can be replaced. Verifiers still follow the previous refresh hint.
  const refreshHintSeconds = Math.max(config.refreshHintSeconds, before.refreshHintSeconds);
  const { issuer, parentRoots, parentFacts } = await createIssuer(call, { ...config, refreshHintSeconds });
  const slots = { ...issuers, next: issuer, parentRoots };
  const time = new Date(plan(call, config, slots).dueMs).toISOString();
  return {
    facts: [written, buildIssuersFact(call, config, slots, issuers)],
    parentFacts,
    reply: {
      warnings: [
        `An issuer with the new key settings is published now, and signs from ${time}.`,
        ...(await getUncoveredRoleWarnings(call.state, config)),
      ],
    },
  };
}

function mergeConfig(call: Call, before: Config | undefined, fields: FieldValues<typeof configFields>): Config {
  return {
    trustDomain: fields.trust_domain ?? before?.trustDomain ?? '',
    parent: (fields.parent ?? before?.parent ?? '').replace(/^self$/, ''),
    keyLifetimeSeconds: (fields.key_lifetime ?? before?.keyLifetimeSeconds) || defaults.keyLifetimeSeconds,
    refreshHintSeconds: (fields.bundle_refresh_hint ?? before?.refreshHintSeconds) || defaults.refreshHintSeconds,
    jwtIssuerUrl: fields.jwt_issuer_url ?? before?.jwtIssuerUrl ?? '',
    defaultIssuerUrl: before?.defaultIssuerUrl ?? call.cluster.address(),
    jwtAlgorithm: fields.jwt_signing_algorithm ?? before?.jwtAlgorithm ?? defaults.jwtAlgorithm,
    isOidcCompatible: fields.jwt_oidc_compatibility_mode ?? before?.isOidcCompatible ?? false,
  };
}

function validateConfig(config: Config, before: Config | undefined): void {
  const { trustDomain, keyLifetimeSeconds, refreshHintSeconds, jwtIssuerUrl } = config;
  if (trustDomain === '') throw fieldError('trust_domain', 'is required');
  if (before !== undefined && trustDomain !== before.trustDomain)
    throw fieldError(
      'trust_domain',
      `cannot change from ${before.trustDomain}; enable another mount for ${trustDomain}`,
    );
  if (before !== undefined && config.parent !== before.parent)
    throw fieldError('parent', 'cannot change, because it determines the roots; enable another mount');
  if (keyLifetimeSeconds < keyLifetimeSecondsMin || keyLifetimeSeconds > keyLifetimeSecondsMax)
    throw fieldError('key_lifetime', `must be from ${keyLifetimeSecondsMin} seconds to ten years`);
  if (10 * refreshHintSeconds > keyLifetimeSeconds)
    throw fieldError(
      'bundle_refresh_hint',
      `must be at most ${Math.floor(keyLifetimeSeconds / 10)}s, a tenth of key_lifetime`,
    );
  if (
    jwtIssuerUrl !== '' &&
    !(/^https?:\/\/[^\s/?#@]+(?:\/[^\s?#]*)?$/.test(jwtIssuerUrl) && URL.canParse(jwtIssuerUrl))
  )
    throw fieldError('jwt_issuer_url', 'must be a URL such as https://lockstep.example.com:8200, without a query');
}

function readConfig(call: Call): Decision<SpiffeFact> {
  const config = findConfig(call.state);
  if (config === undefined) throw new LockstepError('not-found', '');
  const data = {
    trust_domain: config.trustDomain,
    parent: config.parent || 'self',
    key_lifetime: config.keyLifetimeSeconds,
    bundle_refresh_hint: config.refreshHintSeconds,
    jwt_issuer_url: config.jwtIssuerUrl,
    jwt_signing_algorithm: config.jwtAlgorithm,
    jwt_oidc_compatibility_mode: config.isOidcCompatible,
  };
  return { reply: { data } };
}
