// `kv copy --field` promotes chosen fields from one secret to another. The client reads both and writes the target, so
// each value passes the policies of both paths.
import { isDeepStrictEqual } from 'node:util';
import { LockstepError } from '@lockstep/contract/errors';
import {
  describeFollowers,
  expandReferences,
  formatFieldNames,
  listFollowers,
  listReferencedNames,
  type ReferringSecret,
} from '@lockstep/contract/field-references';
import { getObjectField } from '@lockstep/contract/json';
import { listChangedFields } from '@lockstep/service/field-changes';
import { getTeamPath, parseOwnedPath } from '@lockstep/service/team-names';
import type { GlobalOptions } from '../../connection/settings.ts';
import type { CommandSession } from '../../program/command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import { warnOfReservedFields } from './kv-input.ts';
import { formatWriteOptions, type KvLocation, type KvWriteOptions, requireKvV2, resolveKvLocation } from './kv-path.ts';
import { type CopiesOption, resolveStaleCopies } from './kv-stale-copies.ts';
import { formatSecretBody, readVersionWithReferences } from './kv-versions.ts';
import { readIfAllowed } from './kv-write-warnings.ts';

export interface CopyPaths {
  readonly path: string;
  readonly target: string;
}

export interface FieldCopyOptions extends KvWriteOptions, CopiesOption, GlobalOptions {
  readonly field?: readonly string[];
  readonly version?: number;
}

type StoredVersion = ReferringSecret & { readonly version: number };

/** Copies fields, and prints what it did. It writes no version if the target has them already. */
export async function copyFields(session: CommandSession, paths: CopyPaths, options: FieldCopyOptions): Promise<void> {
  const { terminal, settings } = session;
  // The preview would show the stored values, and omit the reads.
  if (settings.preview !== undefined)
    throw createLocalError('--field sends several requests, so it cannot be previewed');
  if (settings.wrapTtl !== undefined) throw createLocalError('--field returns no secret to wrap', 'Remove --wrap-ttl.');
  if (options.version === 0) throw createLocalError('--version must be at least 1');
  const source = await resolveKvLocation(session, paths.path, options);
  const target = await resolveKvLocation(session, paths.target, options);
  for (const location of [source, target]) requireKvV2(location);

  const names = [...new Set(options.field)];
  const from = await readVersion(session, source, options.version, options);
  if (from === undefined) throw createUnavailableError('does not exist', source, options.version, options);
  const copied = selectFields(from, names, source);
  const api = session.api.withPreconditions();
  const before = (await readVersion({ api }, target, undefined, options)) ?? { fields: {}, references: {}, version: 0 };
  if ((options.cas ?? before.version) !== before.version)
    throw new CliError(remoteErrorExitCode, `check-and-set failed, because the newest version is ${before.version}`);
  const after = resolveStaleCopies(before.fields, replaceFields(before, copied), options);

  const author = await findAuthor(session, source, from.version);
  const isOpenToMembers =
    (await findProtection(session, source)) === 'open' && (await findProtection(session, target)) === 'protected';
  const isChanged =
    listChangedFields(before.fields, after.fields).length > 0 ||
    !isDeepStrictEqual({ ...before.references }, { ...after.references });
  const body = {
    ...formatSecretBody(after, before.references),
    ...formatWriteOptions({ ...options, cas: before.version }),
  };
  const response = isChanged ? await api.call('write', target.path('data'), body) : undefined;
  const version = Number(response?.data?.['version'] ?? before.version);

  const origin = `from version ${from.version}${author === undefined ? '' : `, by ${author}`}`;
  const lines = isChanged
    ? [
        `Copied ${formatFieldNames(names)} ${origin}.${isOpenToMembers ? ' Every member can read that source.' : ''}`,
        before.version === 0 ? `Created ${target.path('')}.` : `Wrote version ${version} of ${target.path('')}.`,
      ]
    : [`${target.path('')} already has ${formatFieldNames(names)} ${origin}. Nothing was written.`];
  const result = {
    fields: names,
    from: { path: source.path(''), version: from.version, created_by: author ?? null },
    to: { path: target.path(''), version },
    is_changed: isChanged,
    is_from_open_to_protected: isOpenToMembers,
  };
  terminal.print(session.format === 'json' ? formatJson(result) : `${lines.map(formatPrintable).join('\n')}\n`);
  if (response === undefined) return;
  for (const warning of [...response.warnings, ...describeFollowers(listFollowers(after.references, names))])
    api.warn(formatPrintable(warning));
  warnOfReservedFields(session, { location: target, fields: copied.fields, options });
}

/** Returns undefined if the secret or the version does not exist. */
async function readVersion(
  { api }: Pick<CommandSession, 'api'>,
  location: KvLocation,
  version: number | undefined,
  options: GlobalOptions,
): Promise<StoredVersion | undefined> {
  const found = await readVersionWithReferences(api, location, version);
  if (found === undefined) return undefined;
  if (found.fields === undefined)
    throw createUnavailableError('is deleted or destroyed', location, found.version, options);
  return { ...found, fields: found.fields };
}

function createUnavailableError(
  problem: string,
  location: KvLocation,
  version: number | undefined,
  options: GlobalOptions,
): CliError {
  const path = location.path('');
  if (version === undefined)
    return new CliError(remoteErrorExitCode, `${path} ${problem}`, 'lockstep kv list shows the secrets of a folder.');
  const hint = `To see the versions, run: ${formatSuggestedCommand('kv history', options, [path])}`;
  return new CliError(remoteErrorExitCode, `version ${version} of ${path} ${problem}`, hint);
}

/**
 * Returns the named fields with their references. A reference to any other field is refused. Its value would bring that
 * field's value along, and its template would let the source's writer decide where a value of the target goes.
 */
function selectFields(
  { fields, references, version }: StoredVersion,
  names: readonly string[],
  source: KvLocation,
): ReferringSecret {
  const missing = names.filter((name) => !Object.hasOwn(fields, name));
  if (missing.length > 0)
    throw new CliError(
      remoteErrorExitCode,
      formatPrintable(`version ${version} of ${source.path('')} has no field ${formatFieldNames(missing)}`),
    );
  const selected = new Set(names);
  const templates = Object.entries(references).filter(([name]) => selected.has(name));
  for (const [name, template] of templates) {
    const others = formatFieldNames(listReferencedNames(template).filter((one) => !selected.has(one)));
    if (others !== '')
      throw createLocalError(
        formatPrintable(`nothing was copied, because ${name} follows ${others}`),
        formatPrintable(
          `Copy ${others} too, with --field. To build ${name} from the target's own fields, use kv edit.`,
        ),
      );
  }
  return {
    fields: Object.fromEntries(names.map((name) => [name, fields[name]])),
    references: Object.fromEntries(templates),
  };
}

/** Unlike a patch, this replaces a nested value whole, and keeps a null. */
function replaceFields(before: ReferringSecret, copied: ReferringSecret): ReferringSecret {
  const kept = Object.entries(before.references).filter(([name]) => !Object.hasOwn(copied.fields, name));
  const references = { ...Object.fromEntries(kept), ...copied.references };
  try {
    return { fields: expandReferences({ fields: { ...before.fields, ...copied.fields }, references }), references };
  } catch (error) {
    throw error instanceof LockstepError ? new CliError(remoteErrorExitCode, formatPrintable(error.message)) : error;
  }
}

/** Returns undefined if the author is not recorded, or the client may not read the metadata. */
async function findAuthor(session: CommandSession, location: KvLocation, version: number): Promise<string | undefined> {
  const metadata = (await readIfAllowed(session, [location.path('metadata')])) ?? {};
  const written = getObjectField(getObjectField(metadata, 'versions') ?? {}, String(version)) ?? {};
  const actor = getObjectField(written, 'created_by')?.['actor'];
  return typeof actor === 'string' && actor !== '' ? actor : undefined;
}

/** Returns undefined unless a secret belongs to an environment of a team that the client may see. */
async function findProtection(
  session: CommandSession,
  location: KvLocation,
): Promise<'open' | 'protected' | undefined> {
  const owner = parseOwnedPath(location.path('data'));
  if (owner === undefined) return undefined;
  const record = (await readIfAllowed(session, [getTeamPath(owner.team)])) ?? {};
  const environment = getObjectField(getObjectField(record, 'environments') ?? {}, owner.environment);
  return environment && (environment['open'] === true ? 'open' : 'protected');
}
