import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  type KvMount,
  buildKvApiPath,
  buildKvPolicyPath,
  type SecretHistory,
  readSecret,
  type SecretVersion,
} from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { formatDuration, formatLocalTime, useNow } from '../components/time.tsx';
import { buildLink } from '../router.ts';
import { ConfirmButton } from '../components/confirm-button.tsx';
import { getEntityPath, PrincipalLink } from '../reports/links.tsx';
import { FieldDiff } from '../components/field-diff.tsx';
import { ActionButton } from '../components/action.tsx';

export interface VersionsProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly history: SecretHistory;
  readonly shown: number;
  readonly onChange: () => void;
}

export function SecretVersionList(props: VersionsProps): JSX.Element {
  const { mount, name, history, shown } = props;
  const [compared, setCompared] = useState<number>();
  return (
    <section>
      <h2>Versions</h2>
      <ol class="rows versions">
        {history.versions.map((version) => (
          <li key={version.number} class="row" aria-current={version.number === shown ? 'true' : undefined}>
            <a href={buildLink('secrets', [mount.path, ...name.split('/')], { version: String(version.number) })}>
              Version {version.number}
            </a>
            <VersionAge version={version} />
            {version.author.name === '' ? null : (
              <span class="about">
                by <PrincipalLink path={getEntityPath(version.author.entityId)} name={version.author.name} />
              </span>
            )}
            <span class="buttons">
              <VersionActions {...props} version={version} />
              {version.number === shown || version.isDestroyed || version.deletedMs <= Date.now() ? null : (
                <button
                  type="button"
                  class="quiet"
                  aria-label={`Compare with version ${version.number}`}
                  aria-pressed={compared === version.number}
                  onClick={() => setCompared(version.number)}
                >
                  Compare
                </button>
              )}
            </span>
          </li>
        ))}
      </ol>
      {compared === undefined ? null : (
        <VersionDiff mount={mount} name={name} versions={[Math.min(compared, shown), Math.max(compared, shown)]} />
      )}
    </section>
  );
}

function VersionAge({ version }: { readonly version: SecretVersion }): JSX.Element {
  const now = useNow(30_000);
  const isDeleted = !Number.isNaN(version.deletedMs) && version.deletedMs <= now;
  const state = version.isDestroyed
    ? 'destroyed'
    : isDeleted
      ? `deleted ${formatDuration(now - version.deletedMs)} ago`
      : '';
  return (
    <span class="about" title={formatLocalTime(version.createdMs)}>
      {formatDuration(now - version.createdMs)} ago {state === '' ? null : <em class="gone">{state}</em>}
    </span>
  );
}

/** Button that deletes or undeletes one version. */
function VersionActions({
  mount,
  name,
  version,
  history,
  onChange,
}: VersionsProps & { readonly version: SecretVersion }): JSX.Element | null {
  const session = useSession();
  const isDeleted = !Number.isNaN(version.deletedMs);
  const kind = isDeleted ? 'undelete' : 'delete';
  if (version.isDestroyed || !session.permissions.can(buildKvPolicyPath(mount, kind, name), 'update')) return null;
  const change = async (): Promise<void> => {
    const path = buildKvApiPath(mount, kind, name);
    await session
      .request(path, { method: 'POST', precondition: history.state, body: { versions: [version.number] } })
      .finally(onChange);
  };
  if (!isDeleted)
    return (
      <ConfirmButton
        label="Delete"
        name={`version ${version.number}`}
        question={`Delete version ${version.number} of ${name}?`}
        change={{
          operation: 'write',
          path: buildKvPolicyPath(mount, kind, name),
          fields: { versions: [version.number] },
        }}
        onConfirm={change}
      >
        Clients can no longer read this version. You can undelete it.
      </ConfirmButton>
    );
  return (
    <ActionButton label={`Undelete version ${version.number}`} onAction={change}>
      Undelete
    </ActionButton>
  );
}

interface VersionDiffProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly versions: readonly [number, number];
}

/** Compares two versions field by field. */
function VersionDiff({ mount, name, versions: [older, newer] }: VersionDiffProps): JSX.Element {
  const session = useSession();
  const [both] = useQuery(`${name} ${older} ${newer}`, async (signal) => {
    const [before, after] = await Promise.all([
      readSecret(session, mount, name, { version: older, signal }),
      readSecret(session, mount, name, { version: newer, signal }),
    ]);
    return { before: before.fields, after: after.fields };
  });
  if (both.kind === 'failed') return <ApiErrorNotice error={both.error} resource="one of these versions" />;
  if (both.kind === 'loading') return <LoadingIndicator resource="both versions" />;
  return (
    <FieldDiff
      {...both.value}
      title={`Changes from version ${older} to ${newer}`}
      headings={[`Version ${older}`, `Version ${newer}`]}
    />
  );
}
