import type { JSX } from 'preact';
import { buildKvPolicyPath, getKvMount, listKvMounts } from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { buildLink, type HashRoute } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { SecretFolderPage } from './secret-folder.tsx';
import { SecretPage } from './secret.tsx';
import { findProtectingTeam, ProtectedNotice } from './teams/notices.tsx';

/** Renders `#/secrets`, `#/secrets/MOUNT/folder/` and `#/secrets/MOUNT/folder/name`. */
export function SecretsPage({ parts, query }: HashRoute): JSX.Element {
  const [mountPath, ...rest] = parts;
  if (mountPath === undefined || mountPath === '') return <Mounts />;
  return <MountBrowser key={mountPath} mountPath={mountPath} name={rest.join('/')} query={query} />;
}

function MountBrowser({
  mountPath,
  name,
  query,
}: {
  readonly mountPath: string;
  readonly name: string;
  readonly query: URLSearchParams;
}): JSX.Element {
  const session = useSession();
  const [mount] = useQuery(`mount ${mountPath}`, (signal) => getKvMount(session, mountPath, signal));
  if (mount.kind === 'failed') return <ApiErrorNotice error={mount.error} resource="mount" />;
  if (mount.kind === 'loading') return <LoadingIndicator resource={mountPath} />;
  const isFolder = name === '' || name.endsWith('/');
  const team = findProtectingTeam(session, buildKvPolicyPath(mount.value, 'data', name));
  return (
    <>
      <Breadcrumbs mountPath={mountPath} name={name} />
      {isFolder ? (
        <SecretFolderPage key={name} mount={mount.value} folder={name} />
      ) : team !== undefined ? (
        <ProtectedNotice team={team} />
      ) : (
        <SecretPage key={name} mount={mount.value} name={name} query={query} />
      )}
    </>
  );
}

/** Renders a link to each ancestor folder. */
function Breadcrumbs({ mountPath, name }: { readonly mountPath: string; readonly name: string }): JSX.Element {
  const segments = name.split('/').filter((part) => part !== '');
  return (
    <nav class="breadcrumbs" aria-label="Breadcrumb">
      <a href={buildLink('secrets')}>Secrets</a>
      <a href={buildLink('secrets', [mountPath, ''])}>{mountPath}</a>
      {segments.map((segment, index) => {
        const isLast = index === segments.length - 1;
        const to = buildLink('secrets', [
          mountPath,
          ...segments.slice(0, index + 1),
          ...(isLast && !name.endsWith('/') ? [] : ['']),
        ]);
        return (
          <a key={`${index} ${segment}`} href={to} aria-current={isLast ? 'page' : undefined}>
            {segment}
          </a>
        );
      })}
    </nav>
  );
}

function Mounts(): JSX.Element {
  const session = useSession();
  const [mounts] = useQuery('mounts', (signal) => listKvMounts(session, signal));
  return (
    <>
      <h1>Secrets</h1>
      {mounts.kind === 'failed' ? <ApiErrorNotice error={mounts.error} resource="the mounts" /> : null}
      {mounts.kind === 'loading' ? <LoadingIndicator resource="the mounts" /> : null}
      {mounts.kind === 'loaded' && mounts.value.length === 0 ? (
        <EmptyState title="No accessible KV mounts">
          <p>Secrets are stored in an engine of the type kv-v2.</p>
          <IfAllowed path="sys/mounts/">
            <a href={buildLink('engines', [], { enable: 'yes' })}>Enable an engine</a>
          </IfAllowed>
        </EmptyState>
      ) : null}
      {mounts.kind === 'loaded' ? (
        <ul class="rows">
          {mounts.value.map(({ path, description, isVersioned }) => (
            <li key={path}>
              <a class="row" href={buildLink('secrets', [path, ''])}>
                <span class="name folder">{path}/</span>
                <span class="about">{description}</span>
                <span class="about">{isVersioned ? 'versioned' : 'unversioned'}</span>
              </a>
            </li>
          ))}
        </ul>
      ) : null}
    </>
  );
}
