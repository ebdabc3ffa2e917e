import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type KvMount, type SecretHistory, readSecret, type SecretVersion } from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { QueryResult } from '../components/query-result.tsx';
import { formatDuration, formatLocalTime, useNow } from '../components/time.tsx';
import { buildLink } from '../router.ts';
import { getEntityPath, PrincipalLink } from '../reports/links.tsx';
import { FieldDiff } from '../components/field-diff.tsx';
import { RollbackButton, VersionButton } from './secret-actions.tsx';

export interface VersionsProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly history: SecretHistory;
  readonly shown: number;
  /** Whether the server returned the shown version. Undefined if the read failed. */
  readonly isShownLive: boolean | undefined;
  readonly onChange: () => void;
}

export function SecretVersionList(props: VersionsProps): JSX.Element {
  const { mount, name, history, shown, isShownLive, onChange } = props;
  const [compared, setCompared] = useState<number>();
  const tickMs = useNow(5_000);
  // Between two ticks, a recent deletion would appear to be in the future.
  const nowMs = Math.max(tickMs, Date.now());
  // The page is read again until the server agrees that the shown version's scheduled deletion has happened.
  const isOverdue =
    isShownLive === true && history.versions.some((one) => one.number === shown && one.deletedMs <= nowMs);
  useEffect(() => {
    if (isOverdue) onChange();
  }, [tickMs]);
  const renderVersion = (version: SecretVersion): JSX.Element => {
    const { number, author, isDestroyed } = version;
    // The server's answer takes precedence over the browser's clock.
    const isLive = (number === shown ? isShownLive : undefined) ?? !(isDestroyed || version.deletedMs <= nowMs);
    const canCompare = isLive && isShownLive === true && number !== shown;
    const target = { mount, name, state: history.state, version: number };
    return (
      <li key={number}>
        <div class="row" aria-current={number === shown ? 'true' : undefined}>
          <a href={buildLink('secrets', [mount.path, ...name.split('/')], { version: String(number) })}>
            Version {number}
          </a>
          <span class="about" title={formatLocalTime(version.createdMs)}>
            {formatDuration(nowMs - version.createdMs)} ago{' '}
            <em class="gone">{describeDeletion(version, isLive, nowMs)}</em>
          </span>
          {author.name === '' ? null : (
            <span class="about">
              by <PrincipalLink path={getEntityPath(author.entityId)} name={author.name} />
            </span>
          )}
          <span class="buttons">
            {isLive && number < history.current ? <RollbackButton {...target} current={history.current} /> : null}
            {isDestroyed ? null : <VersionButton {...target} isDeleted={!isLive} onDone={onChange} />}
            {canCompare ? (
              <button
                type="button"
                class="quiet"
                aria-label={`Compare with version ${number}`}
                aria-pressed={compared === number}
                onClick={() => setCompared(compared === number ? undefined : number)}
              >
                Compare
              </button>
            ) : null}
          </span>
        </div>
        {canCompare && compared === number ? (
          <VersionDiff mount={mount} name={name} versions={[Math.min(number, shown), Math.max(number, shown)]} />
        ) : null}
      </li>
    );
  };
  return (
    <section>
      <h2>Versions</h2>
      <ol class="rows versions">{history.versions.map(renderVersion)}</ol>
    </section>
  );
}

function describeDeletion({ isDestroyed, deletedMs }: SecretVersion, isLive: boolean, nowMs: number): string {
  if (isDestroyed) return 'destroyed';
  if (Number.isNaN(deletedMs)) return '';
  if (isLive && deletedMs <= nowMs) return 'due for deletion';
  const duration = formatDuration(nowMs - deletedMs);
  return isLive ? `will be deleted in ${duration}` : `deleted ${duration} ago`;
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
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    box.current?.scrollIntoView({ block: 'nearest' });
  }, [both.kind]);
  return (
    <div ref={box} class="version-diff">
      <QueryResult query={both} resource="these versions">
        {(fields) => (
          <FieldDiff
            {...fields}
            title={`Changes from version ${older} to ${newer}`}
            headings={[`Version ${older}`, `Version ${newer}`]}
          />
        )}
      </QueryResult>
    </div>
  );
}
