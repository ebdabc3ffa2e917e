import type { ComponentChildren, JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { ActionForm } from './forms.tsx';

interface QuestionFormProps {
  readonly submitLabel: string;
  /** Sends the question, and renders its answer. */
  readonly onAsk: (field: (name: string) => string) => Promise<ComponentChildren>;
  readonly class?: string;
  readonly children: ComponentChildren;
}

/** Form with its answer below it. The answer is dropped when an input changes, and when the question is sent again. */
export function QuestionForm({ submitLabel, onAsk, children, ...box }: QuestionFormProps): JSX.Element {
  const [answer, setAnswer] = useState<ComponentChildren>();
  const revision = useRef(0);
  const drop = (): void => {
    revision.current += 1;
    setAnswer(undefined);
  };
  const ask = async (field: (name: string) => string): Promise<void> => {
    drop();
    const asked = revision.current;
    const received = await onAsk(field);
    if (asked === revision.current) setAnswer(received);
  };
  return (
    <>
      <div {...box} onInput={drop}>
        <ActionForm submitLabel={submitLabel} onSubmit={ask}>
          {children}
        </ActionForm>
      </div>
      {answer}
    </>
  );
}
