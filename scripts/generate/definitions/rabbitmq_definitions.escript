#!/usr/bin/env escript
%% Prints the settings in cuttlefish schemas as JSON, one line for each folder of schemas. Needs Erlang/OTP 27.
%% Arguments: the ebin folder of cuttlefish, then the folders.
-mode(compile).

main([Cuttlefish | Folders]) ->
    true = code:add_patha(Cuttlefish),
    logger:set_primary_config(level, none),
    [io:format("~ts~n", [json:encode(settings(Folder))]) || Folder <- Folders].

settings(Folder) ->
    Files = lists:sort(filelib:wildcard(filename:join(Folder, "*.schema"))),
    {_, Mappings, Validators} = cuttlefish_schema:files(Files),
    [#{key => plain(string:join(cuttlefish_mapping:variable(Mapping), ".")),
       types => plain(cuttlefish_mapping:datatype(Mapping)),
       validators => [plain(cuttlefish_validator:name(Validator))
                      || Validator <- cuttlefish_mapping:validators(Mapping, Validators)]}
     || Mapping <- Mappings].

%% Converts a term to lists, strings and numbers.
plain(Term) when is_tuple(Term) -> [plain(Item) || Item <- tuple_to_list(Term)];
plain(Term) when is_atom(Term) -> atom_to_binary(Term);
plain(Term) when is_list(Term) ->
    case io_lib:printable_list(Term) of
        true -> list_to_binary(Term);
        false -> [plain(Item) || Item <- Term]
    end;
plain(Term) -> Term.
