// Finds what one environment lacks of another. The check route supplies the names of each secret's fields, so no value is read.
import { isJsonObject } from '@lockstep/contract/json';
import type { Service, ServiceCheckStep, ServiceFile } from '@lockstep/contract/service-reports';
import { formatCount, formatLines, formatSection } from '../access/report-text.ts';
import type { ApiClient } from '../api.ts';
import { CliError } from '../failure.ts';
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
  if (target === undefined) return [{ kind: 'service', name: to.name, detail: 'it is not declared' }];
  const { steps: modelSteps } = await checkService(from.api, from.name, ['secret']);
  const { steps } = await checkService(to.api, to.name, ['secret', 'database', 'certificate']);
  const undeclared = (kind: Finding['kind'], wanted: object = {}, declared: object = {}): readonly Finding[] =>
    Object.keys(wanted).flatMap((name) =>
      Object.hasOwn(declared, name) ? [] : { kind, name, detail: 'it is not declared' },
    );
  const sources = listSources(target);
  return [
    ...undeclared('variable', model.env, target.env),
    ...undeclared('file', model.files, target.files),
    ...steps.flatMap(({ kind, subject: name, result, message: detail }) =>
      result === 'failed' ? { kind, name, detail } : [],
    ),
    ...[...listSources(model)].flatMap(([entry, path]) =>
      compareFields(findSecret(modelSteps, path), findSecret(steps, sources.get(entry))),
    ),
  ];
}

function findSecret(steps: readonly ServiceCheckStep[], path: string | undefined): ServiceCheckStep | undefined {
  return steps.find(({ kind, subject }) => kind === 'secret' && subject === path);
}

function compareFields(model: ServiceCheckStep | undefined, target: ServiceCheckStep | undefined): readonly Finding[] {
  if (model === undefined || target === undefined) return [];
  const { subject: path } = target;
  // The failed step of the target is already reported, and a secret that the model lacks requires nothing.
  if ([model, target].some((step) => step.result === 'failed' && step.field_names === undefined)) return [];
  if (model.field_names === undefined || target.field_names === undefined) {
    const detail = 'the token may not read the subkeys of both secrets, or one has too many fields';
    return [{ kind: 'secret', name: path, detail, isUnknown: true }];
  }
  const known = new Set([...target.field_names, ...(target.missing_secret?.fields ?? [])]);
  return model.field_names
    .filter((field) => !known.has(field))
    .map((field) => ({ kind: 'field', name: `${path}#${field}`, detail: 'the secret has no such field' }));
}

/** Maps each entry of a definition that receives all fields of a source to the path of that source. */
function listSources({ env = {}, files = {} }: Service): ReadonlyMap<string, string> {
  return new Map([
    ...Object.entries(env).flatMap(([name, path]) => (path.includes('#') ? [] : [[`env ${name}`, path] as const])),
    ...Object.entries(files).flatMap(([name, file]) =>
      listFileSources(file).map(([source, path]) => [`file ${name} ${source}`, path] as const),
    ),
  ]);
}

function listFileSources({ from, sources, field }: ServiceFile): readonly (readonly [string, string])[] {
  if (field !== undefined) return [];
  return Object.entries(isJsonObject(sources) ? sources : { from }).flatMap(([name, source]) => {
    const path = isJsonObject(source) ? source['from'] : source;
    return typeof path === 'string' ? [[name, path] as const] : [];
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
