import type { JSX } from 'preact';
import { kvMount, kvMounts } from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { useRead } from '../api/use-read.ts';
import { Empty, Reading, Refused } from '../components/notices.tsx';
import { linkTo, type Place } from '../place.ts';
import { Folder } from './secret-folder.tsx';
import { SecretPage } from './secret.tsx';

/** Renders `#/secrets`, `#/secrets/MOUNT/folder/` and `#/secrets/MOUNT/folder/name`. */
export function Secrets({ parts, query }: Place): JSX.Element {
  const [mountPath, ...rest] = parts;
  if (mountPath === undefined || mountPath === '') return <Mounts />;
  return <InMount key={mountPath} mountPath={mountPath} name={rest.join('/')} query={query} />;
}

function InMount({
  mountPath,
  name,
  query,
}: {
  readonly mountPath: string;
  readonly name: string;
  readonly query: URLSearchParams;
}): JSX.Element {
  const session = useSession();
  const [mount] = useRead(`mount ${mountPath}`, (signal) => kvMount(session, mountPath, signal));
  if (mount.kind === 'refused') return <Refused error={mount.error} where="mount" />;
  if (mount.kind === 'reading') return <Reading what={mountPath} />;
  const isFolder = name === '' || name.endsWith('/');
  return (
    <>
      <Trail mountPath={mountPath} name={name} />
      {isFolder ? (
        <Folder key={name} mount={mount.value} folder={name} />
      ) : (
        <SecretPage key={name} mount={mount.value} name={name} query={query} />
      )}
    </>
  );
}

/** Renders a link to each ancestor folder. */
function Trail({ mountPath, name }: { readonly mountPath: string; readonly name: string }): JSX.Element {
  const steps = name.split('/').filter((part) => part !== '');
  return (
    <nav class="trail" aria-label="Breadcrumb">
      <a href={linkTo('secrets')}>Secrets</a>
      <a href={linkTo('secrets', [mountPath, ''])}>{mountPath}</a>
      {steps.map((step, at) => {
        const isLast = at === steps.length - 1;
        const to = linkTo('secrets', [
          mountPath,
          ...steps.slice(0, at + 1),
          ...(isLast && !name.endsWith('/') ? [] : ['']),
        ]);
        return (
          <a key={`${at} ${step}`} href={to} aria-current={isLast ? 'page' : undefined}>
            {step}
          </a>
        );
      })}
    </nav>
  );
}

function Mounts(): JSX.Element {
  const session = useSession();
  const [mounts] = useRead('mounts', (signal) => kvMounts(session, signal));
  return (
    <>
      <h1>Secrets</h1>
      {mounts.kind === 'refused' ? <Refused error={mounts.error} where="the mounts" /> : null}
      {mounts.kind === 'reading' ? <Reading what="the mounts" /> : null}
      {mounts.kind === 'read' && mounts.value.length === 0 ? (
        <Empty title="No accessible KV mounts">
          <p>Ask an operator to grant you access or to create a mount:</p>
          <pre>lockstep secrets enable -path=team kv-v2</pre>
        </Empty>
      ) : null}
      {mounts.kind === 'read' ? (
        <ul class="rows">
          {mounts.value.map(({ path, description, isVersioned }) => (
            <li key={path}>
              <a class="row" href={linkTo('secrets', [path, ''])}>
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
