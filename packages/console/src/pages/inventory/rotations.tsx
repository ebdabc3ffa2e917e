import type { JSX } from 'preact';
import { asObjectArray, asString } from '../../api/fields.ts';
import { trimSlashes } from '../../api/mounts.ts';
import { joinNamespace } from '../../api/namespace-path.ts';
import type { Requester } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { RelativeTime } from '../../components/time.tsx';
import { NamespacedLink } from '../../reports/links.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { buildLink } from '../../router.ts';

const rotationNoticeDays = 14;
const pollIntervalMs = 30_000;
const restrictedNote = ' The list has only the secrets that you may see.';
const truncatedNote = ' The search stopped at its limit, so more secrets may be due.';

interface DueSecret {
  /** Relative to the selected namespace. Like `mount`, it ends with a slash unless it is empty. */
  readonly namespace: string;
  readonly mount: string;
  readonly name: string;
  readonly time: string;
  readonly isOverdue: boolean;
}

/** Page that lists the secrets whose rotation date is near or has passed. */
export function RotationsPage(): JSX.Element {
  const session = useSession();
  const [query] = useQuery('rotations', (signal) => listDueSecrets(session.request, signal), pollIntervalMs);
  const columns: Columns<DueSecret> = {
    Secret: ({ namespace, mount, name }) => (
      <NamespacedLink
        namespace={joinNamespace(session.namespace, namespace)}
        href={buildLink('secrets', [trimSlashes(mount), ...name.split('/')])}
      >
        <code>{mount + name}</code>
      </NamespacedLink>
    ),
    Due: ({ time, isOverdue }) => (
      <>
        <RelativeTime time={time} /> {isOverdue ? <em class="gone">overdue</em> : null}
      </>
    ),
  };
  return (
    <>
      <Breadcrumbs links={[{ name: 'Access', href: buildLink('access') }]} current="Secret rotation" />
      <h1>Secret rotation</h1>
      <QueryResult query={query} resource="the rotation dates" showsCheckTime>
        {({ secrets, isTruncated, isRestricted }) => (
          <PagedTable
            title={`Due within ${rotationNoticeDays} days`}
            source={{ items: secrets, total: secrets.length }}
            hint={`Write a new version of each secret.${isRestricted ? restrictedNote : ''}${isTruncated ? truncatedNote : ''}`}
            empty={
              isTruncated
                ? `No due secret${isRestricted ? ' that you may see' : ''} was found.${truncatedNote}`
                : `No secret${isRestricted ? ' that you may see' : ''} is due. Set a rotation date on a secret's page.`
            }
            columns={columns}
          />
        )}
      </QueryResult>
    </>
  );
}

async function listDueSecrets(
  request: Requester,
  signal?: AbortSignal,
): Promise<{ readonly secrets: readonly DueSecret[]; readonly isTruncated: boolean; readonly isRestricted: boolean }> {
  const { data } = await request('sys/secret-rotations', { query: { within: `${rotationNoticeDays}d` }, signal });
  const secrets = asObjectArray(data['secrets']).map((secret) => ({
    namespace: asString(secret['namespace']),
    mount: asString(secret['mount']),
    name: asString(secret['name']),
    time: asString(secret['next_rotation_time']),
    isOverdue: secret['overdue'] === true,
  }));
  return { secrets, isTruncated: data['truncated'] === true, isRestricted: data['is_restricted'] === true };
}
