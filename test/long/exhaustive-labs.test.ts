// Lab files of `.ci/run`, with the cases that they declare with `longTest`.
import "#test/lab/admission.test.ts";
import "#test/lab/shares.test.ts";
