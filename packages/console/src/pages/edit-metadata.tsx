import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { encodePath } from '../api/request.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { Dialog } from '../components/forms.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { GeneratedForm } from '../forms/generated-form.tsx';
import { type Field, type FormSchema, readRouteForm } from '../forms/schema.ts';

interface MetadataProps {
  /** The secret's path below `metadata/`, with the mount and not percent-encoded. */
  readonly path: string;
  readonly onDone: () => void;
}

/** Edits the custom metadata and the version settings of a KV version 2 secret. */
export function EditMetadataButton({ path, onDone }: MetadataProps): JSX.Element | null {
  const { can } = useSession().permissions;
  const [isOpen, setOpen] = useState(false);
  if (!can(path, 'update')) return null;
  return (
    <>
      <button type="button" class="quiet" onClick={() => setOpen(true)}>
        Edit metadata
      </button>
      {isOpen ? <MetadataDialog path={path} onDone={() => (setOpen(false), onDone())} /> : null}
    </>
  );
}

/** The API declares the custom metadata as any object, but accepts only strings. The form offers `key=value` lines. */
function withCustomMetadataFirst(form: FormSchema): FormSchema {
  const custom = form.fields.filter(({ name }) => name === 'custom_metadata');
  const others = form.fields.filter((field) => !custom.includes(field));
  return { ...form, fields: [...custom.map((field): Field => ({ ...field, type: 'map' })), ...others] };
}

function MetadataDialog({ path, onDone }: MetadataProps): JSX.Element {
  const { request } = useSession();
  const [query] = useQuery(path, async (signal) => ({
    form: withCustomMetadataFirst(await readRouteForm(request, path, signal)),
    stored: (await request(encodePath(path), { signal })).data,
  }));
  return (
    <Dialog title="Edit metadata" onClose={onDone}>
      <QueryResult query={query} resource="the metadata">
        {({ form, stored }) => (
          <GeneratedForm
            form={form}
            stored={stored}
            submitLabel="Save"
            onCancel={onDone}
            onSubmit={async ({ changes }) => {
              await request(encodePath(path), { method: 'POST', body: changes });
              onDone();
            }}
          />
        )}
      </QueryResult>
    </Dialog>
  );
}
