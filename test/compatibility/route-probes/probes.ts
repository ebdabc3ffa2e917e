import { isObject } from '@lockstep/contract/fields';
import type { Fields } from '../differential/scenario.ts';
import { type Fixture, buildBody, fillPath } from './fixtures.ts';
import { type Field, type Route, listParameters } from './routes.ts';

/** A request, and the policies under which to send it. */
export interface Probe {
  readonly method: string;
  readonly path: string;
  readonly body: Fields;
  /** The first policy is the broadest. The others grant a subset of it. */
  readonly policies: readonly [Policy, ...Policy[]];
  /** Matches the value of a moved field in a response. */
  readonly marker?: RegExp;
}

export interface Policy {
  readonly name: string;
  /** Rules by path, in the JSON syntax of policies. */
  readonly rules: { readonly [path: string]: Fields };
}

export interface ProbeOptions {
  readonly fixture: Fixture;
  /** Whether OpenBao has the route. */
  readonly isShared: boolean;
  /** Segments to add to the path. */
  readonly segments: readonly string[];
  /** Whether to generate every probe instead of the subset that the full tier runs. */
  readonly isExhaustive: boolean;
}

const allMethods = ['GET', 'HEAD', 'LIST', 'SCAN', 'POST', 'PUT', 'PATCH', 'DELETE'];
const capabilities = ['create', 'read', 'update', 'patch', 'delete', 'list', 'scan', 'sudo'];
const grantExcept = (...omitted: readonly string[]): Fields => ({
  capabilities: capabilities.filter((name) => !omitted.includes(name)),
});
const deny = { capabilities: ['deny'] };
const denyAll: Policy = { name: 'deny on every path', rules: { '*': deny } };
const grantOnly = (path: string): Policy => ({ name: 'only this path', rules: { [path]: grantExcept() } });
const withoutSudo: Policy = { name: 'no sudo', rules: { '*': grantExcept('sudo') } };

/** Paths that would seal a server or replace its keys. They never get `sudo`. */
export const disruptivePaths: RegExp = /^sys\/(?:seal|step-down|rekey|rotate|generate-root)/;

/** Generates the probes of one route, for an existing and for a new object. */
export function generateProbes(route: Route, options: ProbeOptions): readonly Probe[] {
  const { fixture, isShared, isExhaustive } = options;
  const old = fillPath(route, fixture, 'old');
  const created = fillPath(route, fixture, 'new');
  const body = buildBody(route, fixture);
  const hasFields = isShared && route.methods.includes('POST') && !disruptivePaths.test(old);
  return [...new Set([old, created])].flatMap((ownPath) => {
    const toProbes = (path: string, methods: readonly string[]): readonly Probe[] =>
      methods.map((method) => ({ method, path, body, policies: listPolicies({ method, path }, ownPath, options) }));
    const isThorough = isExhaustive || ownPath === old;
    const alteredMethods = isExhaustive ? allMethods : isThorough ? ['POST', 'DELETE'] : ['POST'];
    return [
      ...toProbes(ownPath, isThorough ? allMethods : ['POST']),
      ...alterPath(route, ownPath, options.segments).flatMap((path) => toProbes(path, alteredMethods)),
      ...(hasFields ? generateFieldProbes(route, ownPath, options) : []),
      ...(hasFields && isThorough ? generateParameterProbes(route, ownPath, options) : []),
    ];
  });
}

/** Returns the path with a trailing slash, with each segment removed, and with each of `added` inserted. */
function alterPath(route: Route, path: string, added: readonly string[]): readonly string[] {
  const segments = path.split('/');
  const parameterPositions = route.template.split('/').flatMap((segment, at) => (segment.startsWith('{') ? [at] : []));
  const mountLength = segments[0] === 'auth' ? 2 : 1;
  const altered = [
    [...segments, ''],
    ...segments.map((_, at) => segments.toSpliced(at, 1)).slice(mountLength),
    ...[...parameterPositions.slice(-1), segments.length].flatMap((at) =>
      added.map((segment) => segments.toSpliced(at, 0, segment)),
    ),
  ];
  return [...new Set(altered.map((parts) => parts.join('/')))];
}

function listPolicies(
  { method, path }: Pick<Probe, 'method' | 'path'>,
  ownPath: string,
  { isShared, isExhaustive }: ProbeOptions,
): Probe['policies'] {
  if (!isShared) return [denyAll];
  if (disruptivePaths.test(path)) return [withoutSudo, denyAll];
  const denyOwnPath = { name: `deny on ${ownPath}`, rules: { '*': grantExcept(), [ownPath]: deny } };
  // A read ignores a trailing slash, unlike in OpenBao. A rule for the path must then bind both spellings.
  if (path === `${ownPath}/`)
    return method === 'GET' || method === 'LIST'
      ? [denyOwnPath]
      : [denyOwnPath, { name: 'everything', rules: { '*': grantExcept() } }];
  if (!isExhaustive && (path !== ownPath || method === 'PUT')) return [denyOwnPath];
  return [
    { name: 'everything', rules: { '*': grantExcept() } },
    denyOwnPath,
    { name: 'only this path, no sudo', rules: { [path]: grantExcept('sudo') } },
    ...(isExhaustive ? [grantOnly(path)] : []),
    ...(method.startsWith('P') ? ['create', 'update'] : []).map((name) => ({
      name: `no ${name}`,
      rules: { '*': grantExcept(name) },
    })),
  ];
}

/** Sends each field in a place other than its own, under policies that forbid the field in its own place. */
function generateFieldProbes(route: Route, path: string, { fixture, isExhaustive }: ProbeOptions): readonly Probe[] {
  const sample = buildBody(route, fixture);
  const isNew = path !== fillPath(route, fixture, 'old');
  const move = (field: Field, forbidden: string, place: (value: unknown) => Partial<Probe>): readonly Probe[] => {
    const { value, marker } = chooseValue(field);
    const { [field.name]: _moved, [forbidden]: _forbidden, ...rest } = sample;
    const moved = place(value);
    const body = { ...rest, ...moved.body };
    const allowed = { '*': [], [forbidden]: ['unused'] };
    const rules = [{ denied_parameters: { [forbidden]: [] } }, { allowed_parameters: allowed }];
    // The subset tries one kind of rule on the existing object, and the other on the new one.
    return rules
      .filter((_, at) => isExhaustive || at === Number(isNew))
      .map((rule) => {
        const policy = { name: JSON.stringify(rule), rules: { '*': { ...grantExcept(), ...rule } } };
        return { method: 'POST', path, ...moved, body, marker, policies: [policy] };
      });
  };
  const objects = route.fields.filter(({ schema }) => schema['type'] === 'object');
  const scalars = route.fields.filter((field) => !objects.includes(field));
  // A TTL is valid in most requests, and reads return it.
  const preferred = [scalars.find(({ name }) => name.endsWith('ttl')) ?? scalars[0]].filter((one) => one !== undefined);
  const fields = isExhaustive ? scalars : preferred;
  const aliases = scalars.flatMap((field) => {
    const original = field.schema['x-alias-of'];
    return typeof original === 'string' ? [{ field, original }] : [];
  });
  return [
    ...(isNew && !isExhaustive ? [] : fields).flatMap((field) =>
      move(field, field.name, (value) => ({ path: `${path}?${field.name}=${encodeURIComponent(String(value))}` })),
    ),
    ...fields.flatMap((field) =>
      objects.flatMap(({ name }) => [
        ...move(field, field.name, (value) => ({
          body: { [name]: { ...toObject(sample[name]), [field.name]: value } },
        })),
        ...move(field, name, (value) => ({ body: { [field.name]: value } })),
      ]),
    ),
    ...aliases.flatMap(({ field, original }) => [
      ...move(field, original, (value) => ({ body: { [field.name]: value } })),
      ...move(field, field.name, (value) => ({ body: { [original]: value } })),
    ]),
  ];
}

/** Names another object in the body or the query than in the path. */
function generateParameterProbes(
  route: Route,
  path: string,
  { fixture, isExhaustive }: ProbeOptions,
): readonly Probe[] {
  const body = buildBody(route, fixture);
  const policies = [grantOnly(path)] as const;
  const other = path === fillPath(route, fixture, 'old') ? 'new' : 'old';
  return listParameters(route).flatMap((name) => [
    { method: 'POST', path, body: { ...body, [name]: other }, policies },
    ...(isExhaustive ? ['POST', 'DELETE'] : []).map((method) => ({
      method,
      path: `${path}?${name}=${other}`,
      body,
      policies,
    })),
  ]);
}

/** Chooses a value for a field that no fixture uses, and a pattern that finds it in a response. */
function chooseValue({ name, schema }: Field): { readonly value: unknown; readonly marker: RegExp } {
  const choices = schema['type'] === 'boolean' ? [true, false] : schema['enum'];
  if (Array.isArray(choices)) {
    const value: unknown = choices.find((choice) => choice !== schema['default']);
    return { value, marker: new RegExp(`"${name}":${JSON.stringify(value)}`, 'g') };
  }
  // A server may connect to the value of such a field, so it must be a loopback address.
  const isAddress = /url|uri|host|address|endpoint|servers|points/.test(name);
  const value = isAddress ? 'https://127.0.0.1:1/86413' : schema['type'] === 'integer' ? 86_413 : '86413';
  return { value, marker: /["/:]86413\b|24h0m13s/g };
}

const toObject = (value: unknown): Fields => (isObject(value) ? value : {});
