// Finds what one environment lacks of another. The check and subkeys routes supply the names of fields, so no value is
// read.
import { getObjectField, isJsonObject, type JsonObject } from '@lockstep/contract/json';
import type { Service, ServiceCheckStep, ServiceFile } from '@lockstep/reports/service-reports';
import { formatCount, formatLines, formatSection } from '../../access/reports/report-text.ts';
import type { ApiClient } from '../../connection/api.ts';
import { resolveKvLocation } from '../../api/kv/kv-path.ts';
import { CliError } from '../../program/failure.ts';
import { checkService, mapServices, readService } from './requests.ts';

/** A service, with the client for its namespace. */
export interface ServiceReference {
  readonly api: ApiClient;
  readonly name: string;
}

export type Comparison = {
  /** The number of services that were compared. */
  readonly compared: number;
  readonly missing: readonly Difference[];
  /** What the token could not compare. */
  readonly unknown: readonly Difference[];
};

export type Difference = {
  /** The service's name in the second environment. */
  readonly service: string;
  readonly kind: 'service' | 'variable' | 'file' | 'field' | ServiceCheckStep['kind'];
  /** A name or a path. A field is `PATH#FIELD`. */
  readonly name: string;
  readonly detail: string;
};

type Finding = Omit<Difference, 'service'> & { readonly isUnknown?: boolean };

/** A path that an entry of a definition reads. Without `field`, the entry receives all fields. */
type Source = { readonly entry: string; readonly path: string; readonly field: string | undefined };

/** Compares the second service of each pair with the first. */
export async function compareServices(
  pairs: readonly (readonly [ServiceReference, ServiceReference])[],
): Promise<Comparison> {
  const lists = await mapServices(pairs, async ([from, to]) => {
    const findings = await comparePair(from, to).catch((error: unknown): readonly Finding[] => {
      if (!(error instanceof CliError) || error.status !== 403) throw error;
      return [{ kind: 'service', name: to.name, detail: 'the token may not read or check it', isUnknown: true }];
    });
    const distinct = new Map(findings.map((finding) => [`${finding.kind} ${finding.name}`, finding]));
    return [...distinct.values()].map((finding) => ({ service: to.name, ...finding }));
  });
  const select = (wanted: boolean): readonly Difference[] =>
    lists.flat().flatMap(({ isUnknown = false, ...difference }) => (isUnknown === wanted ? difference : []));
  return { compared: pairs.length, missing: select(false), unknown: select(true) };
}

async function comparePair(from: ServiceReference, to: ServiceReference): Promise<readonly Finding[]> {
  const model = await readService(from.api, from.name);
  const target = await readService(to.api, to.name).catch((error: unknown) => {
    if (!(error instanceof CliError) || error.status !== 404) throw error;
  });
  const { steps: modelSteps } = await checkService(from.api, from.name, ['secret']);
  const { steps = [] } = target ? await checkService(to.api, to.name, ['secret', 'database', 'certificate']) : {};
  const undeclared = (kind: Finding['kind'], wanted: object = {}, declared: object = {}): readonly Finding[] =>
    Object.keys(wanted).flatMap((name) =>
      Object.hasOwn(declared, name) ? [] : { kind, name, detail: 'it is not declared' },
    );
  const wanted = listSources(model);
  const declared = listSources(target ?? {});
  const findings: Finding[] = [
    ...(target === undefined
      ? [{ kind: 'service', name: to.name, detail: 'it is not declared' } as const]
      : [...undeclared('variable', model.env, target.env), ...undeclared('file', model.files, target.files)]),
    ...steps.flatMap(({ kind, subject: name, result, message: detail }) =>
      result === 'failed' ? { kind, name, detail } : [],
    ),
    ...wanted.flatMap(({ entry, path, field }) => {
      const other = declared.find((one) => one.entry === entry && (field ?? one.field) === undefined);
      return compareFields(findSecret(modelSteps, path), findSecret(steps, other?.path));
    }),
  ];
  const added = wanted.filter(({ entry }) => !declared.some((one) => one.entry === entry));
  for (const [path, sources] of Map.groupBy(added, (source) => source.path)) {
    const modelStep = findSecret(modelSteps, path);
    const step = steps.find(({ subject }) => subject === path);
    if (step?.result === 'failed' && step.field_names === undefined) continue;
    if (modelStep === undefined) findings.push(...(step ? [] : await probeRole(to.api, path)));
    else findings.push(...(await probeSecret(to.api, sources, modelStep, step?.field_names)));
  }
  return findings;
}

/** Finds what a secret lacks for entries that are not declared yet, and that the check route therefore ignores. */
async function probeSecret(
  api: ApiClient,
  sources: readonly Source[],
  { subject: name, field_names: modelFields }: ServiceCheckStep,
  checkedFields: readonly string[] | undefined,
): Promise<readonly Finding[]> {
  const wanted = new Set(sources.flatMap(({ field }) => field ?? modelFields ?? []));
  const found = checkedFields ?? (await readFieldNames(api, name));
  if (found === 'missing') {
    const fields = wanted.size === 0 ? '' : `; it needs ${[...wanted].join(', ')}`;
    return [{ kind: 'secret', name, detail: `the secret does not exist${fields}` }];
  }
  if (found === 'unknown') return [createUnknownFields(name)];
  const isPartial = modelFields === undefined && sources.some(({ field }) => field === undefined);
  return [...listMissingFields(name, [...wanted], found), ...(isPartial ? [createUnknownFields(name)] : [])];
}

async function readFieldNames(api: ApiClient, path: string): Promise<readonly string[] | 'missing' | 'unknown'> {
  const location = await resolveKvLocation({ api }, path, {});
  const found = location.hasVersions ? await tryRead(api, location.path('subkeys')) : 'unknown';
  return typeof found === 'string' ? found : Object.keys(getObjectField(found, 'subkeys') ?? {});
}

/** Like {@link probeSecret}, for the database or PKI role of a path. */
async function probeRole(api: ApiClient, name: string): Promise<readonly Finding[]> {
  const [, mount, action, role] = /^(.+)\/(creds|static-creds|issue|sign)\/([^/]+)$/.exec(name) ?? [];
  if (action === undefined) return [];
  const kind = action.endsWith('creds') ? 'database' : 'certificate';
  const path = `${mount}/${action === 'static-creds' ? 'static-roles' : 'roles'}/${role}`;
  const found = await tryRead(api, path);
  if (found === 'unknown') return [{ kind, name, detail: `the token may not read ${path}`, isUnknown: true }];
  return found === 'missing' ? [{ kind, name, detail: 'the role does not exist' }] : [];
}

async function tryRead(api: ApiClient, path: string): Promise<JsonObject | 'missing' | 'unknown'> {
  try {
    const { status, data = {} } = await api.call('read', path);
    // A deleted version has this status, and a body without errors.
    return status === 404 ? 'missing' : data;
  } catch (error) {
    if (!(error instanceof CliError) || (error.status !== 403 && error.status !== 404)) throw error;
    return error.status === 404 ? 'missing' : 'unknown';
  }
}

function findSecret(steps: readonly ServiceCheckStep[], path: string | undefined): ServiceCheckStep | undefined {
  return steps.find(({ kind, subject }) => kind === 'secret' && subject === path);
}

function compareFields(model: ServiceCheckStep | undefined, target: ServiceCheckStep | undefined): readonly Finding[] {
  if (model === undefined || target === undefined) return [];
  const { subject: path } = target;
  // The failed step of the target is already reported, and a secret that the model lacks requires nothing.
  if ([model, target].some((step) => step.result === 'failed' && step.field_names === undefined)) return [];
  if (model.field_names === undefined || target.field_names === undefined) return [createUnknownFields(path)];
  return listMissingFields(path, model.field_names, [...target.field_names, ...(target.missing_secret?.fields ?? [])]);
}

function createUnknownFields(name: string): Finding {
  const detail = 'the token may not read the subkeys of both secrets, or one has no subkeys or too many';
  return { kind: 'secret', name, detail, isUnknown: true };
}

function listMissingFields(path: string, wanted: readonly string[], found: readonly string[]): readonly Finding[] {
  return [...new Set(wanted).difference(new Set(found))].map((field) => ({
    kind: 'field',
    name: `${path}#${field}`,
    detail: 'the secret has no such field',
  }));
}

function listSources({
  env_from: whole = [],
  env = {},
  files = {},
}: Pick<Service, 'env_from' | 'env' | 'files'>): readonly Source[] {
  return [
    ...whole.map((path, index) => ({ entry: `env_from ${index}`, path, field: undefined })),
    ...Object.entries(env).flatMap(([name, target]) => {
      if (typeof target !== 'string') return listFileSources(`env ${name}`, target);
      const [, path = '', field] = /^([^#]*)(?:#(.*))?$/s.exec(target) ?? [];
      return { entry: `env ${name}`, path, field };
    }),
    ...Object.entries(files).flatMap(([name, file]) => listFileSources(`file ${name}`, file)),
  ];
}

function listFileSources(entry: string, { relay, from = relay, sources, field }: ServiceFile): readonly Source[] {
  return Object.entries(isJsonObject(sources) ? sources : { from }).flatMap(([name, source]) => {
    const path = isJsonObject(source) ? (source['from'] ?? source['relay']) : source;
    if (typeof path !== 'string') return [];
    return { entry: `${entry} ${name}`, path, field: typeof field === 'string' ? field : undefined };
  });
}

/** @param labels - The environments as the user named them. */
export function formatComparison({ compared, missing, unknown }: Comparison, [from, to]: readonly string[]): string {
  const columns = {
    Service: ({ service }: Difference) => service,
    Kind: ({ kind }: Difference) => kind,
    Name: ({ name }: Difference) => name,
    Detail: ({ detail }: Difference) => detail,
  };
  const subject = `Compared ${formatCount(compared, 'service')}`;
  const rest = unknown.length === 0 ? '' : `, but ${formatCount(unknown.length, 'item')} could not be compared`;
  const lacks = missing.length === 0 ? 'nothing' : formatCount(missing.length, 'item');
  return [
    formatLines([`${subject}: ${to} lacks ${lacks} that ${from} has${rest}.`]),
    formatSection(`Missing in ${to}`, { items: missing, total: missing.length }, columns),
    formatSection('Not compared', { items: unknown, total: unknown.length }, columns),
  ].join('');
}
