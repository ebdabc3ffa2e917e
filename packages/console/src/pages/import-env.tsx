import { parse } from 'dotenv';
import type { JSX } from 'preact';
import { ActionForm, Dialog, TextAreaField } from '../components/forms.tsx';

/** Maximum length of a `.env` file. A secret cannot be larger, and the parser runs on the page's only thread. */
const envFileLengthMax = 1024 * 1024;

/** Parses a `.env` file like the `dotenv` package. References such as `${HOME}` are not expanded. */
export function parseEnvFile(text: string): { readonly [name: string]: string } {
  if (text.length > envFileLengthMax) throw new Error('A .env file must not exceed 1 MiB.');
  const variables = parse(text);
  if (Object.keys(variables).length === 0) throw new Error('The text has no line of the form NAME=value.');
  return variables;
}

interface ImportEnvProps {
  readonly onImport: (variables: { readonly [name: string]: string }) => void;
  readonly onClose: () => void;
}

export function ImportEnvDialog({ onImport, onClose }: ImportEnvProps): JSX.Element {
  const load = async ({ files, form }: HTMLInputElement): Promise<void> => {
    const box = form?.elements.namedItem('text');
    const text = await files?.[0]?.slice(0, 4 * envFileLengthMax + 1).text();
    if (box instanceof HTMLTextAreaElement && text !== undefined) box.value = text;
  };
  return (
    <Dialog title="Import a .env file" onClose={onClose}>
      <p>Each variable adds or replaces a field. Nothing is stored until you save.</p>
      <ActionForm
        submitLabel="Import"
        onCancel={onClose}
        onSubmit={async (field) => {
          onImport(parseEnvFile(field('text')));
          onClose();
        }}
      >
        <label class="field">
          <span>File</span>
          <input type="file" onChange={(event) => void load(event.currentTarget)} />
        </label>
        <TextAreaField name="text" label="Or paste its content" hint="Quote values that contain #" isMasked />
      </ActionForm>
    </Dialog>
  );
}
