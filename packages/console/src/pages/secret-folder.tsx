import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { buildKvPolicyPath, type FolderListing, type KvMount, listSecretFolder } from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, Dialog, TextField } from '../components/forms.tsx';
import { ActionButton } from '../components/action.tsx';
import { EmptyState, NoItems } from '../components/notices.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { useFieldDraft } from '../forms/use-field-draft.ts';
import { navigate, buildLink } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { isComparable } from './environments/find-environments.ts';

const pageSize = 100;
/** One more than a page, to learn whether another page follows. */
const limit = pageSize + 1;

export function SecretFolderPage({ mount, folder }: { readonly mount: KvMount; readonly folder: string }): JSX.Element {
  const session = useSession();
  const [query] = useQuery(`names ${mount.path} ${folder}`, (signal) =>
    listSecretFolder(session, mount, folder, { signal, limit }),
  );
  const title = folder === '' ? mount.path : (folder.split('/').at(-2) ?? folder);
  return (
    <>
      <header class="title">
        <h1 class="mono">{title}/</h1>
        <IfAllowed path={buildKvPolicyPath(mount, 'data', folder)}>
          <NewSecretButton key={`${mount.path}/${folder}`} mount={mount} folder={folder} />
        </IfAllowed>
      </header>
      <QueryResult query={query} resource="this folder">
        {(listing) => <FolderContents mount={mount} folder={folder} listing={listing} />}
      </QueryResult>
    </>
  );
}

/** Shows the first page of names, and reads more on request. Only a complete list is filtered in the browser. */
function FolderContents({ mount, folder, listing }: ListingProps): JSX.Element {
  const session = useSession();
  const [loaded, setLoaded] = useState({
    names: listing.names,
    hasMore: listing.isListed && listing.names.length === limit,
  });
  const [filter, setFilter] = useState('');
  const names = loaded.hasMore ? loaded.names.slice(0, -1) : loaded.names;
  const matching = names.filter((name) => name.toLowerCase().includes(filter.trim().toLowerCase()));
  const subfolders = matching.filter((name) => name.endsWith('/')).map((name) => `${mount.path}/${folder}${name}`);
  const showMore = async (): Promise<void> => {
    const page = await listSecretFolder(session, mount, folder, { limit, after: names.at(-1) });
    if (!page.isListed) throw new Error('You may no longer list this folder.');
    setLoaded({ names: [...names, ...page.names], hasMore: page.names.length === limit });
  };
  return (
    <>
      <FolderNotice mount={mount} folder={folder} listing={listing} />
      {loaded.hasMore ? (
        <ActionForm
          submitLabel="Search"
          onSubmit={async (field) => navigate(buildLink('find', [], { q: field('text'), mount: mount.path, folder }))}
        >
          <TextField name="text" label="Search this folder and its subfolders" required />
        </ActionForm>
      ) : null}
      {!loaded.hasMore && names.length > 12 ? (
        <div class="filter">
          <input
            type="search"
            aria-label="Filter names"
            placeholder={`Filter ${names.length.toLocaleString()} names`}
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
          <span class="muted" role="status">
            {filter === '' ? '' : `${matching.length.toLocaleString()} match`}
          </span>
        </div>
      ) : null}
      <Names mount={mount} folder={folder} names={matching} />
      {mount.isVersioned && !loaded.hasMore && isComparable(subfolders) ? (
        <a href={buildLink('environments', subfolders)}>Compare the keys of these folders</a>
      ) : null}
      {loaded.hasMore ? <ActionButton onAction={showMore}>Show more</ActionButton> : null}
    </>
  );
}

interface ListingProps {
  readonly mount: KvMount;
  readonly folder: string;
  readonly listing: FolderListing;
}

/** Explains an empty or incomplete list. If the token may use names that it cannot list, asks for one. */
function FolderNotice({ mount, folder, listing: { names, isListed, patterns } }: ListingProps): JSX.Element | null {
  if (isListed) return names.length > 0 ? null : <EmptyState title="This folder is empty" />;
  if (patterns.length === 0)
    return names.length === 0 ? (
      <NoItems noun="secrets in this folder" reason="not-allowed" />
    ) : (
      <p class="muted">You may not list this folder. These are the names that you are allowed to use, if they exist.</p>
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
          navigate(buildLink('secrets', [mount.path, ...`${folder}${normalizeName(field('name'))}`.split('/')]))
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

/** Asks for a new secret's name. The dialog opens by itself if it has unsaved input. */
function NewSecretButton({ mount, folder }: Omit<ListingProps, 'listing'>): JSX.Element {
  const { can } = useSession().permissions;
  const draft = useFieldDraft(`new secret in ${mount.path}/${folder}`);
  const [isOpen, setOpen] = useState(draft.isUnsent);
  const close = (): void => {
    draft.discard();
    setOpen(false);
  };
  const openEditor = async (field: (name: string) => string): Promise<void> => {
    const name = normalizeName(field('name'));
    if (!can(buildKvPolicyPath(mount, 'data', folder + name), 'create', 'update'))
      throw new Error(`You may not write ${mount.path}/${folder}${name}. Choose another name or folder.`);
    draft.release();
    navigate(buildLink('secrets', [mount.path, ...`${folder}${name}`.split('/')], { edit: 'new' }));
  };
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        New secret
      </button>
      {isOpen ? (
        <Dialog title="New secret" onClose={close} hasInput={draft.isUnsent}>
          <ActionForm submitLabel="Continue" onCancel={close} onSubmit={openEditor}>
            <TextField
              name="name"
              label={`Name in ${mount.path}/${folder}`}
              hint="Use slashes to create folders"
              isMono
              required
              autoFocus
              {...draft.text('name')}
            />
          </ActionForm>
        </Dialog>
      ) : null}
    </>
  );
}

/** Removes the spaces around each segment of a typed name, and the slashes around the name. */
function normalizeName(text: string): string {
  const segments = text.split('/').map((segment) => segment.trim());
  const name = segments.filter((segment) => segment !== '').join('/');
  if (name === '') throw new Error('a secret needs a name');
  return name;
}
