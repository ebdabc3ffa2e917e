import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { buildKvPolicyPath, type FolderListing, type KvMount, listSecretFolder } from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, Dialog, TextField } from '../components/forms.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { navigate, buildLink } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { isComparable } from './environments/find-environments.ts';

/** Number of names rendered at a time, to keep large folders responsive. */
const pageSize = 400;

export function SecretFolderPage({ mount, folder }: { readonly mount: KvMount; readonly folder: string }): JSX.Element {
  const session = useSession();
  const [names] = useQuery(`names ${mount.path} ${folder}`, (signal) =>
    listSecretFolder(session, mount, folder, { signal }),
  );
  const [filter, setFilter] = useState('');
  const [visibleCount, setVisibleCount] = useState(pageSize);
  const [isCreating, setCreating] = useState(false);
  const all = names.kind === 'loaded' ? names.value.names : [];
  const matching = filter === '' ? all : all.filter((name) => name.toLowerCase().includes(filter.toLowerCase()));
  const subfolders = matching.filter((name) => name.endsWith('/')).map((name) => `${mount.path}/${folder}${name}`);
  const title = folder === '' ? mount.path : (folder.split('/').at(-2) ?? folder);
  return (
    <>
      <header class="title">
        <h1 class="mono">{title}/</h1>
        <IfAllowed path={buildKvPolicyPath(mount, 'data', folder)}>
          <button type="button" onClick={() => setCreating(true)}>
            New secret
          </button>
        </IfAllowed>
      </header>
      {names.kind === 'failed' ? <ApiErrorNotice error={names.error} resource="this folder" /> : null}
      {names.kind === 'loading' ? <LoadingIndicator resource="names" /> : null}
      {names.kind === 'loaded' ? <FolderNotice mount={mount} folder={folder} listing={names.value} /> : null}
      {all.length > 12 ? (
        <div class="filter">
          <input
            type="search"
            aria-label="Filter names"
            placeholder={`Filter ${all.length.toLocaleString()} names`}
            onInput={(event) => {
              setFilter(event.currentTarget.value);
              setVisibleCount(pageSize);
            }}
          />
          <span class="muted" role="status">
            {filter === '' ? '' : `${matching.length.toLocaleString()} match`}
          </span>
        </div>
      ) : null}
      <Names mount={mount} folder={folder} names={matching.slice(0, visibleCount)} />
      {mount.isVersioned && isComparable(subfolders) ? (
        <a href={buildLink('environments', subfolders)}>Compare the keys of these folders</a>
      ) : null}
      {matching.length > visibleCount ? (
        <button type="button" class="quiet more" onClick={() => setVisibleCount(visibleCount + pageSize)}>
          Show {Math.min(pageSize, matching.length - visibleCount)} more of{' '}
          {(matching.length - visibleCount).toLocaleString()}
        </button>
      ) : null}
      {isCreating ? <NewSecret mount={mount} folder={folder} onClose={() => setCreating(false)} /> : null}
    </>
  );
}

interface FolderNoticeProps {
  readonly mount: KvMount;
  readonly folder: string;
  readonly listing: FolderListing;
}

/** Explains an empty or incomplete list. If the token may use names that it cannot list, asks for one. */
function FolderNotice({
  mount,
  folder,
  listing: { names, isListed, patterns },
}: FolderNoticeProps): JSX.Element | null {
  if (patterns.length === 0)
    return names.length > 0 ? null : (
      <EmptyState title={isListed ? 'This folder is empty' : 'You have no access to this folder'} />
    );
  return (
    <section class="panel">
      <p>
        You may use secrets here, but not list them. To browse, ask an administrator for <code>list</code> on{' '}
        <code>{buildKvPolicyPath(mount, 'metadata', folder)}*</code>.
      </p>
      <ActionForm
        submitLabel="Open"
        onSubmit={async (field) =>
          navigate(buildLink('secrets', [mount.path, ...`${folder}${field('name').trim()}`.split('/')]))
        }
      >
        <TextField
          name="name"
          label="Name of the secret"
          {...(patterns.includes('*') ? {} : { hint: `Allowed: ${patterns.join(', ')}` })}
          isMono
          required
        />
      </ActionForm>
    </section>
  );
}

function Names({
  mount,
  folder,
  names,
}: {
  readonly mount: KvMount;
  readonly folder: string;
  readonly names: readonly string[];
}): JSX.Element {
  return (
    <ul class="rows">
      {names.map((name) => (
        <li key={name}>
          <a class="row" href={buildLink('secrets', [mount.path, ...`${folder}${name}`.split('/')])}>
            <span class={name.endsWith('/') ? 'name folder' : 'name'}>{name}</span>
          </a>
        </li>
      ))}
    </ul>
  );
}

function NewSecret({
  mount,
  folder,
  onClose,
}: {
  readonly mount: KvMount;
  readonly folder: string;
  readonly onClose: () => void;
}): JSX.Element {
  return (
    <Dialog title="New secret" onClose={onClose}>
      <ActionForm
        submitLabel="Continue"
        onCancel={onClose}
        onSubmit={async (field) => {
          const name = field('name').replace(/^\/+|\/+$/g, '');
          if (name === '') throw new Error('a secret needs a name');
          navigate(buildLink('secrets', [mount.path, ...`${folder}${name}`.split('/')], { edit: 'new' }));
        }}
      >
        <TextField
          name="name"
          label={`Name in ${mount.path}/${folder}`}
          hint="Use slashes to create folders"
          isMono
          required
          autoFocus
        />
      </ActionForm>
    </Dialog>
  );
}
