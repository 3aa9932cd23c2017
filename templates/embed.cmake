# Compiles the template files into the library: writes the table of templates/data.h.
block()
  file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_LIST_DIR}
    ${CMAKE_CURRENT_LIST_DIR}/*.yaml ${CMAKE_CURRENT_LIST_DIR}/*.conf ${CMAKE_CURRENT_LIST_DIR}/objects/*.yaml)
  set(arrays "")
  set(rows "")
  foreach(file IN LISTS files)
    string(MAKE_C_IDENTIFIER ${file} id)
    string(APPEND arrays "static const unsigned char ${id}[] = {\n#embed \"${CMAKE_CURRENT_LIST_DIR}/${file}\"\n};\n")
    string(APPEND rows "        { \"${file}\", ${id}, sizeof ${id} },\n")
  endforeach()
  file(CONFIGURE OUTPUT templates-data.c @ONLY CONTENT [[
#include "templates/data.h"

@arrays@
const struct tmpl_data tmpl_data[] = {
@rows@        {},
};
]])
endblock()
target_sources(triarch-templates PRIVATE ${CMAKE_BINARY_DIR}/templates-data.c)
