import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asStringArray } from '../../api/fields.ts';
import {
  formatNamespace,
  isWithinNamespace,
  joinNamespace,
  listAncestors,
  normalizeNamespace,
} from '../../api/namespace-path.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { ActionForm, Dialog, TextField } from '../../components/forms.tsx';
import { selectNamespace } from '../../router.ts';

const listedMax = 50;

/** Shows the current namespace, and switches to another one. */
export function NamespacePicker(): JSX.Element {
  const { namespace } = useSession();
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="namespace" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        <small>Namespace</small> <span class="mono">{formatNamespace(namespace)}</span>
      </button>
      {isOpen ? <PickerDialog onClose={() => setOpen(false)} /> : null}
    </>
  );
}

function PickerDialog({ onClose }: { readonly onClose: () => void }): JSX.Element {
  const { request, namespace, tokenNamespace } = useSession();
  const [text, setText] = useState('');
  // Any token may call this route. If it fails, as in a locked namespace, the ancestors are still offered.
  const [children] = useQuery('children', (signal) => request('sys/internal/ui/namespaces', { signal }));
  const listed = children.kind === 'loaded' ? children.value : undefined;
  const offered = [
    ...listAncestors(namespace, tokenNamespace),
    ...asStringArray(listed?.data['keys']).map((name) => joinNamespace(namespace, name)),
  ];
  const matching = offered.filter((path) => formatNamespace(path).includes(text.trim()));
  const select = (path: string): void => {
    if (!isWithinNamespace(path, tokenNamespace))
      throw new Error(`Your token works only in ${tokenNamespace} and below.`);
    selectNamespace(path);
    onClose();
  };
  const selectTyped = async (): Promise<void> => {
    const path = normalizeNamespace(text);
    const child = joinNamespace(namespace, path);
    const isChild = !text.trim().startsWith('/') && !offered.includes(path) && offered.includes(child);
    select(isChild ? child : path);
  };
  return (
    <Dialog title="Switch namespace" onClose={onClose}>
      <ActionForm submitLabel="Switch" isReady={children.kind !== 'loading'} onCancel={onClose} onSubmit={selectTyped}>
        <TextField
          name="path"
          label="Full path"
          hint="Enter a path or a child's name, or select one below"
          isMono
          required
          onInput={setText}
        />
        <ul class="rows">
          {matching.slice(0, listedMax).map((path) => (
            <li key={path}>
              <button type="button" class="row link" onClick={() => select(path)}>
                <span class="name">{formatNamespace(path)}</span>
              </button>
            </li>
          ))}
        </ul>
        {children.kind === 'failed' ? <small>The namespaces below this one could not be listed.</small> : null}
        {matching.length > listedMax ? <small>And {(matching.length - listedMax).toLocaleString()} more.</small> : null}
      </ActionForm>
    </Dialog>
  );
}
