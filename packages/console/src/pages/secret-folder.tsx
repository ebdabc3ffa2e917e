import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type KvMount, namesIn } from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { useRead } from '../api/use-read.ts';
import { ActionForm, Dialog, Field } from '../components/forms.tsx';
import { Empty, Reading, Refused } from '../components/notices.tsx';
import { go, linkTo } from '../place.ts';

/** Number of names rendered at a time, to keep large folders responsive. */
const shownAtOnce = 400;

export function Folder({ mount, folder }: { readonly mount: KvMount; readonly folder: string }): JSX.Element {
  const session = useSession();
  const [names] = useRead(`names ${mount.path} ${folder}`, (signal) => namesIn(session, mount, folder, signal));
  const [wanted, setWanted] = useState('');
  const [shown, setShown] = useState(shownAtOnce);
  const [isMaking, setMaking] = useState(false);
  const all = names.kind === 'read' ? names.value : [];
  const matching = wanted === '' ? all : all.filter((name) => name.toLowerCase().includes(wanted.toLowerCase()));
  const title = folder === '' ? mount.path : (folder.split('/').at(-2) ?? folder);
  return (
    <>
      <header class="title">
        <h1 class="mono">{title}/</h1>
        <button type="button" onClick={() => setMaking(true)}>
          New secret
        </button>
      </header>
      {names.kind === 'refused' ? <Refused error={names.error} where="this folder" /> : null}
      {names.kind === 'reading' ? <Reading what="names" /> : null}
      {names.kind === 'read' && all.length === 0 ? (
        <Empty title="This folder is empty">
          <p>Create a secret to get started.</p>
        </Empty>
      ) : null}
      {all.length > 12 ? (
        <div class="filter">
          <input
            type="search"
            aria-label="Filter names"
            placeholder={`Filter ${all.length.toLocaleString()} names`}
            onInput={(event) => (setWanted(event.currentTarget.value), setShown(shownAtOnce))}
          />
          <span class="words" role="status">
            {wanted === '' ? '' : `${matching.length.toLocaleString()} match`}
          </span>
        </div>
      ) : null}
      <Names mount={mount} folder={folder} names={matching.slice(0, shown)} />
      {matching.length > shown ? (
        <button type="button" class="quiet more" onClick={() => setShown(shown + shownAtOnce)}>
          Show {Math.min(shownAtOnce, matching.length - shown)} more of {(matching.length - shown).toLocaleString()}
        </button>
      ) : null}
      {isMaking ? <NewSecret mount={mount} folder={folder} onClose={() => setMaking(false)} /> : null}
    </>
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
          <a class="row" href={linkTo('secrets', [mount.path, ...`${folder}${name}`.split('/')])}>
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
        doIt="Continue"
        onCancel={onClose}
        onSubmit={async (field) => {
          const name = field('name').replace(/^\/+|\/+$/g, '');
          if (name === '') throw new Error('a secret needs a name');
          go(linkTo('secrets', [mount.path, ...`${folder}${name}`.split('/')], { edit: 'new' }));
        }}
      >
        <Field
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
