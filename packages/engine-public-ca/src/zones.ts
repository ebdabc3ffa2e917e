// The DNS zones in which the cluster may write the TXT values of challenges.
import { validateEndpoint } from '@lockstep/aws-api/sdk';
import { isRegion } from '@lockstep/aws-api/sts-hosts';
import { normalizedField, trimmedField } from '@lockstep/contract/canonical';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldValues, listField, refuseNulls, textField } from '@lockstep/contract/fields';
import { showOnlyIf } from '@lockstep/contract/form-hints';
import { listPageFields } from '@lockstep/contract/list-page';
import { requireNodeEnvironment } from '@lockstep/contract/node-environment';
import { Secret } from '@lockstep/contract/secret';
import { secretField } from '@lockstep/contract/secret-fields';
import { normalizeDnsName } from '@lockstep/contract/dns-name';
import { serversMax } from './dns/limits.ts';
import { isDnsName } from './dns/names.ts';
import type { DnsProvider } from './dns/provider.ts';
import { isHostedZoneId } from './dns/route53.ts';
import { tsigAlgorithms } from './dns/tsig.ts';
import { type PubliccaFact, type Zone, zoneCodec } from './facts.generated.ts';
import { zonePrefix } from './keys.ts';
import { propagationDelaySecondsMax } from './limits.ts';
import { checkDnsServers, createCheckedField, listNames } from './names.ts';
import { findZone, type State } from './records.ts';

const [defaultTsigAlgorithm] = tsigAlgorithms;
/** The servers of Route 53 are anycast, so the CA can reach other machines than the cluster has checked. */
const defaultDelaysSeconds: { readonly [provider: string]: number } = { rfc2136: 0, route53: 60 };

const named = {
  name: normalizedField(
    createCheckedField('Name of the zone, such as example.com', isDnsName, 'be a domain such as example.com'),
    normalizeDnsName,
  ),
};

const rfc2136Fields = {
  server: textField({ description: 'For rfc2136, the primary server, as HOST or HOST:PORT', max: 300 }),
  tsig_name: normalizedField(
    textField({ description: 'For rfc2136, the name of the TSIG key', max: 254 }),
    normalizeDnsName,
  ),
  // An algorithm's name is a DNS name too (RFC 8945, section 6).
  tsig_algorithm: normalizedField(
    textField({
      description: 'For rfc2136, the algorithm of the TSIG key',
      oneOf: tsigAlgorithms,
      creationDefault: { value: defaultTsigAlgorithm },
    }),
    normalizeDnsName,
  ),
  // BIND's key files have white space inside a long key.
  tsig_secret: secretField(
    normalizedField(textField({ description: 'For rfc2136, the TSIG key in base64', max: 1_024 }), (text) =>
      text.replaceAll(/\s/g, ''),
    ),
  ),
};

const route53Fields = {
  hosted_zone_id: textField({ description: 'For route53, the ID of the hosted zone', max: 64 }),
  access_key: textField({ description: "For route53, an access key ID; empty uses the node's credentials", max: 128 }),
  secret_key: secretField(trimmedField(textField({ description: 'For route53, the secret access key', max: 128 }))),
  region: textField({ description: 'For route53, a region of the AWS partition, if not the commercial one', max: 64 }),
  endpoint: textField({ description: "For route53, a URL that replaces AWS's", max: 512 }),
};

const zoneFields = {
  ...named,
  ...refuseNulls({
    provider: textField({
      description: 'How the cluster updates the zone',
      oneOf: Object.keys(defaultDelaysSeconds),
      refusesEmpty: true,
      creationDefault: { value: 'rfc2136' },
    }),
    ...rfc2136Fields,
    ...route53Fields,
    check_servers: listField({
      description: "The servers that must have a value before the CA is asked; by default, the zone's name servers",
      max: serversMax,
      elementMax: 300,
    }),
    propagation_delay: durationField({
      description: 'How long to wait after all of those servers have a value',
      creationDefault: { selectedBy: 'provider', values: defaultDelaysSeconds },
    }),
  }),
};

type ZoneRequest = FieldValues<typeof zoneFields>;

const route = createRouteFactory<PubliccaFact>();

export const zoneRoutes: readonly Route<PubliccaFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'zones',
    summary: 'List DNS zones',
    fields: listPageFields,
    handle: listNames(zonePrefix),
  }),
  route.reviewed({
    operation: 'write',
    path: 'zones/:name',
    summary: 'Create or update a DNS zone',
    fields: zoneFields,
    rejectsUnknownFields: true,
    form: {
      noun: 'zone',
      update: 'merge',
      common: ['provider', 'server', 'tsig_name', 'tsig_secret'],
      properties: {
        ...showOnlyIf('provider', ['rfc2136'], Object.keys(rfc2136Fields)),
        ...showOnlyIf('provider', ['route53'], Object.keys(route53Fields)),
      },
      indicators: { secret_key: 'access_key' },
    },
    exists: (call, { name }) => findZone(call.state, name) !== undefined,
    storedSecrets: ({ state }, { name }) => {
      const zone = findZone(state, name);
      return { tsig_secret: zone?.tsigSecret.reveal().toString('base64'), secret_key: zone?.secretKey.revealText() };
    },
    handle: writeZone,
  }),
  route.harmless({
    operation: 'read',
    path: 'zones/:name',
    summary: 'Read a DNS zone, without its credentials',
    fields: named,
    handle: readZone,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'zones/:name',
    summary: 'Delete a DNS zone and its credentials',
    fields: named,
    handle: (call, { name }) => ({
      facts: findZone(call.state, name) === undefined ? [] : [{ type: 'zoneDeleted', name }],
      reply: {},
    }),
  }),
];

/** Returns the declared zone with the longest name that contains `name`. */
export function findEnclosingZone(state: State, name: string): Zone | undefined {
  const labels = name.split('.');
  for (const index of labels.keys()) {
    const zone = findZone(state, labels.slice(index).join('.'));
    if (zone !== undefined) return zone;
  }
  return undefined;
}

export function toDnsProvider(zone: Zone): DnsProvider {
  if (zone.provider === 'rfc2136') {
    const { name, server, tsigName, tsigSecret } = zone;
    const tsigAlgorithm = tsigAlgorithms.find((one) => one === zone.tsigAlgorithm) ?? defaultTsigAlgorithm;
    return { kind: 'rfc2136', zone: name, server, tsigName, tsigAlgorithm, tsigSecret };
  }
  const { hostedZoneId, accessKey, secretKey, endpoint, region } = zone;
  const credentials = accessKey === '' ? undefined : { accessKeyId: accessKey, secretAccessKey: secretKey };
  return { kind: 'route53', hostedZoneId, credentials, endpoint, region };
}

function writeZone(call: Call, fields: ZoneRequest): Decision<PubliccaFact> {
  const before = findZone(call.state, fields.name);
  const provider = fields.provider ?? before?.provider ?? 'rfc2136';
  const given: { readonly [field: string]: unknown } = fields;
  const foreign = Object.keys(provider === 'rfc2136' ? route53Fields : rfc2136Fields).find(
    (field) => given[field] && given[field] !== defaultTsigAlgorithm,
  );
  if (foreign !== undefined) throw fieldError(foreign, `does not apply to the provider ${provider}`);
  const initial = { ...zoneCodec.initial, propagationDelaySeconds: defaultDelaysSeconds[provider] ?? 0 };
  const stored = before?.provider === provider ? before : initial;
  const zone: Zone = {
    ...(provider === 'rfc2136' ? parseRfc2136(fields, stored) : parseRoute53(call, fields, stored)),
    name: fields.name,
    provider,
    checkServers: fields.check_servers ?? before?.checkServers ?? [],
    propagationDelaySeconds: fields.propagation_delay ?? stored.propagationDelaySeconds,
  };
  checkDnsServers('check_servers', zone.checkServers);
  if (zone.propagationDelaySeconds > propagationDelaySecondsMax)
    throw fieldError('propagation_delay', `must be at most ${propagationDelaySecondsMax} seconds`);
  return { facts: [{ type: 'zoneWritten', ...zone }], reply: {} };
}

function parseRfc2136(fields: ZoneRequest, stored: Zone): Zone {
  const server = fields.server ?? stored.server;
  checkDnsServers('server', [server]);
  const tsigName = fields.tsig_name ?? stored.tsigName;
  if (!isDnsName(tsigName)) throw fieldError('tsig_name', 'must be the name of a key, which is a DNS name');
  const zone = { ...stored, server, tsigName, tsigAlgorithm: fields.tsig_algorithm ?? stored.tsigAlgorithm };
  // The receiver of a signed update could replay it, so the key goes only where someone who knows it has sent it.
  if (fields.tsig_secret === undefined && server === stored.server) return zone;
  if (fields.tsig_secret === undefined) throw fieldError('tsig_secret', 'is required with a new server');
  if (!/^[A-Za-z0-9+/]{2,}={0,2}$/.test(fields.tsig_secret)) throw fieldError('tsig_secret', 'must be in base64');
  return { ...zone, tsigSecret: new Secret(Buffer.from(fields.tsig_secret, 'base64')) };
}

function parseRoute53(call: Call, fields: ZoneRequest, stored: Zone): Zone {
  const hostedZoneId = fields.hosted_zone_id ?? stored.hostedZoneId;
  if (!isHostedZoneId(hostedZoneId)) throw fieldError('hosted_zone_id', 'must be an ID such as Z0123456789ABCDEFGHIJ');
  const region = fields.region ?? stored.region;
  if (region !== '' && !isRegion(region)) throw fieldError('region', 'must be a region such as us-gov-west-1');
  const endpoint = fields.endpoint ?? stored.endpoint;
  validateEndpoint('endpoint', endpoint);
  const accessKey = fields.access_key ?? stored.accessKey;
  const zone = { ...stored, hostedZoneId, region, endpoint, accessKey };
  if (accessKey === '') {
    requireNodeEnvironment(call, 'set access_key and secret_key');
    if (endpoint !== '' || fields.secret_key) throw fieldError('access_key', 'is required with secret_key or endpoint');
    return { ...zone, secretKey: Secret.fromText('') };
  }
  if (fields.secret_key === undefined && accessKey === stored.accessKey && endpoint === stored.endpoint) return zone;
  if (!fields.secret_key) throw fieldError('secret_key', 'is required with a new access_key or endpoint');
  return { ...zone, secretKey: Secret.fromText(fields.secret_key) };
}

function readZone(call: Call, { name }: FieldValues<typeof named>): Decision<PubliccaFact> {
  const zone = findZone(call.state, name);
  if (zone === undefined) throw new LockstepError('not-found', '');
  const { provider } = zone;
  const common = { provider, check_servers: zone.checkServers, propagation_delay: zone.propagationDelaySeconds };
  if (provider === 'rfc2136') {
    const key = { tsig_name: zone.tsigName, tsig_algorithm: zone.tsigAlgorithm || defaultTsigAlgorithm };
    return { reply: { data: { ...common, server: zone.server, ...key, tsig_secret_set: true } } };
  }
  const key = { access_key: zone.accessKey, secret_key_set: zone.accessKey !== '' };
  const { hostedZoneId, region, endpoint } = zone;
  return { reply: { data: { ...common, hosted_zone_id: hostedZoneId, ...key, region, endpoint } } };
}
