// Suggests a definition from a login role's bindings and recorded uses.
import type { PrincipalReport, ReportedUse } from '@lockstep/reports/access-reports';
import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import type { ServiceDefinition, ServiceFile } from '@lockstep/reports/service-reports';
import { toVariableName } from '@lockstep/service/delivery/variables';
import { loginAudience, pathPattern } from '@lockstep/service/names';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';
import { stringify } from 'yaml';
import { pageItemsMax, readReport } from '../../access/reports/read-report.ts';
import { formatLines } from '../../access/reports/report-text.ts';
import type { ApiClient } from '../../connection/api.ts';
import { createLocalError } from '../../program/failure.ts';
import { suggestPlace } from './suggest-place.ts';

export type Suggestion = {
  readonly services: { readonly [name: string]: ServiceDefinition };
  /** What the definition lacks, and what limits the evidence. */
  readonly notes: readonly string[];
};

export interface SuggestOptions {
  readonly owner: string;
  readonly name?: string;
  readonly since?: string;
}

/** Each caller of a role has its own use of a path, so there are many more uses than a definition has paths. */
const usesMax = 10 * pageItemsMax;
/** Requests that a service needs no entry for. */
const implicitPaths =
  /^(auth\/token\/\w+-self$|sys\/(leases\/(renew|lookup)|renew|internal\/ui\/mounts)(\/|$)|cubbyhole\/)/;

/** @param rolePath - For example `auth/kubernetes/role/orders`. */
export async function suggestService(api: ApiClient, rolePath: string, options: SuggestOptions): Promise<Suggestion> {
  const [, mount, roleName = ''] = /^auth\/(.+)\/(?:roles?|certs|users)\/([^/]+)$/.exec(rolePath) ?? [];
  if (mount === undefined) throw createLocalError('expected the path of a login role, such as auth/jwt/role/deploy');
  const { owner, since, name = roleName.toLowerCase().replaceAll(/[^a-z\d]+/g, '-') } = options;
  const { place, notes: placeNotes } = suggestPlace((await api.call('read', rolePath)).data ?? {}, mount);
  const report = await readReport<PrincipalReport>(api, {
    operation: 'write',
    path: 'sys/access/principal',
    fields: { name: rolePath, since },
    limit: usesMax,
  });
  const mounts = getObjectField((await api.call('read', 'sys/internal/ui/mounts')).data ?? {}, 'secret') ?? {};
  const { did, evidence } = report;
  const notes = [
    `Based on the uses of ${rolePath} since ${evidence.period_start}. Add what it needs less often.`,
    ...report.notes,
    ...placeNotes,
  ];
  if (!('hosts' in place)) notes.push(`The service logs in with a token for the audience "${loginAudience}".`);
  if (!evidence.is_complete) notes.push('The record has gaps, so uses may be missing.');
  if (did.items.length < did.total) notes.push(`Only the latest ${did.items.length} of ${did.total} uses were read.`);
  if (did.total === 0) notes.push('No use is recorded. Run the application against this cluster first.');
  const definition = { owner, runs_on: place, ...suggestNeeds(report, mounts, notes) };
  try {
    parseDefinition(name, definition);
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    notes.push(`Edit the definition before you apply it: ${error.message}.`);
  }
  return { services: { [name]: definition }, notes };
}

/** Formats a cluster file. Clients choose the paths in the notes, so those cannot start a new line. */
export function formatSuggestion({ services, notes }: Suggestion): string {
  return formatLines(notes.map((note) => `# ${note}`)) + stringify({ services });
}

function suggestNeeds(
  { did, principal }: PrincipalReport,
  mounts: JsonObject,
  notes: string[],
): Pick<ServiceDefinition, 'env' | 'files' | 'allow'> {
  const env: { [prefix: string]: string } = {};
  const files: { [name: string]: ServiceFile } = {};
  const allow: { [path: string]: ('read' | 'update')[] } = {};
  const uses = new Map(did.items.map((use) => [`${use.capability} on ${use.namespace}${use.path}`, use]));
  for (const [text, use] of [...uses].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const { path, capability } = use;
    if (capability === 'login' || implicitPaths.test(path)) continue;
    const key = use.namespace === principal.namespace ? selectKey(use, mounts) : undefined;
    const base = toVariableName(path.slice(path.lastIndexOf('/') + 1), '');
    if (key === 'env') env[findFreeName(env, base, '')] = use.display_path;
    else if (key === 'files')
      files[findFreeName(files, 'tls', '.pem')] = { from: path, common_name: '<NAME>', format: 'pem' };
    else if (key === 'allow' && (capability === 'read' || capability === 'update'))
      (allow[path] ??= []).push(capability);
    else notes.push(`The definition lacks ${text}.`);
  }
  return Object.fromEntries(Object.entries({ env, files, allow }).filter(([, map]) => Object.keys(map).length > 0));
}

/** Returns the key of a definition that can declare a use. */
function selectKey(use: ReportedUse, mounts: JsonObject): 'env' | 'files' | 'allow' | undefined {
  const { path, capability } = use;
  if (!pathPattern.test(path) || /^(sys|auth|identity)\//.test(path)) return undefined;
  const mount = getObjectField(mounts, Object.keys(mounts).find((one) => path.startsWith(one)) ?? '');
  if (mount === undefined || mount['type'] === 'spiffe') return undefined;
  if (mount['type'] === 'pki') return /\/(issue|sign)\/[^/]+$/.test(path) ? 'files' : undefined;
  const isSecret =
    mount['type'] === 'kv'
      ? use.display_path !== path || getObjectField(mount, 'options')?.['version'] !== '2'
      : /\/(static-)?creds\/[^/]+$/.test(path);
  return isSecret && capability === 'read' ? 'env' : 'allow';
}

function findFreeName(taken: object, base: string, extension: string): string {
  let name = base + extension;
  for (let number = 2; name in taken; number++) name = `${base}${number}${extension}`;
  return name;
}
